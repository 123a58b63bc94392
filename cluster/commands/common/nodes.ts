// Finds the cluster for a command: the given nodes, or the cluster that runs on this machine.

import { SekaliError } from '../../../client/errors.ts'
import { isTimeout, type Retry } from '../../../client/sdk/call/tries.ts'
import type { SekaliOptions } from '../../../client/sekali.ts'
import { nodeUrls } from './args.ts'
import { clusterOn } from './running.ts'

/** The data directory of `start`, if no other one is given. */
export const DATA_DEFAULT = './data'
/** The URLs of the nodes that `start` and docker-compose.yml run. */
const URLS_DEFAULT = [8001, 8002, 8003].map((port) => `http://127.0.0.1:${port}`)
/** In a clone, commands begin with npm. In an installed package, they begin with npx. */
const START = import.meta.url.endsWith('.ts') ? 'npm start' : 'npx sekali start'
export const IS_IT_RUNNING = `Is the cluster running? Start one with: ${START}`

/**
 * The secret with which a command proves to the nodes which client it is. Nodes without a
 * CLIENTS_FILE do not need one.
 */
export const tokenOf = (): string | undefined => process.env.SEKALI_TOKEN || undefined

/** The nodes of each shard. A cluster without shards is one list. `given`: the option --nodes. */
export function shardsOf(given: string | undefined): readonly (readonly string[])[] {
  const lists = (name: string, text: string) =>
    text.split(';').map((nodes) => nodeUrls(name, nodes))
  if (given !== undefined) return lists('--nodes', given)
  const { SEKALI_NODES } = process.env
  if (SEKALI_NODES) return lists('SEKALI_NODES', SEKALI_NODES)
  return localShards()
}

/** Whoever names other nodes than those of `start` is not helped by starting those. */
export function isItRunning(urls: readonly string[]): string {
  const local = localShards().flat()
  return urls.every((url) => local.includes(url))
    ? IS_IT_RUNNING
    : 'Do the nodes run, and can this machine reach them?'
}

function localShards(): readonly (readonly string[])[] {
  const running = clusterOn(DATA_DEFAULT)
  return running?.shards ?? [running?.urls ?? URLS_DEFAULT]
}

/** What the client needs to reach the cluster. */
export function addressOf(
  shards: readonly (readonly string[])[],
): Pick<SekaliOptions, 'nodes' | 'shards'> {
  return shards.length === 1 ? { nodes: shards[0]! } : { shards }
}

/** Longer than the client takes for its first warning of an outage, and shorter than for its reminder. */
const SAME_OUTAGE_MS = 30_000
/** On a slow link, timeouts and successes take turns. */
const TIMEOUTS_APART_MS_MIN = 60_000

/**
 * Tells people why a command waits. The problem of each node is shown only once, until a node has
 * answered again.
 */
export class Complaints {
  readonly #urls: readonly string[]
  readonly #tell: (text: string) => void
  readonly #told = new Set<string>()
  /** The nodes that have failed since the last success, and whether the last try was without a response. */
  readonly #failing = new Map<string, boolean>()
  /** By URL, the last failure of each node, as the client quotes it. */
  readonly #last = new Map<string, string>()
  #failures = 0
  readonly #nowMs: () => number
  #quietToMs = Number.NEGATIVE_INFINITY
  #toldMs = Number.NEGATIVE_INFINITY

  constructor(
    urls: readonly string[],
    tell: (text: string) => void,
    nowMs = (): number => performance.now(),
  ) {
    this.#nowMs = nowMs
    this.#urls = urls
    this.#tell = tell
  }

  /** For the client of a command. */
  get options() {
    return { onRetry: this.retrying, onWarning: this.#warning }
  }

  readonly retrying = ({ url, reason, cause }: Pick<Retry, 'url' | 'reason' | 'cause'>): void => {
    this.#last.set(url, `${url}: ${reason}`)
    if (isTimeout(cause) && this.#nowMs() < this.#quietToMs) return
    const wasSilent = this.#isSilent()
    this.#failures = this.#failing.size === 0 ? 1 : this.#failures + 1
    this.#failing.set(url, !(cause instanceof SekaliError))
    if (!this.#told.has(url)) {
      this.#tell(`${url}: ${reason}`)
      this.#toldMs = this.#nowMs()
    }
    this.#told.add(url)
    if (!wasSilent && this.#isSilent()) {
      this.#tell(`No node answers; trying again until one does. ${isItRunning(this.#urls)}`)
      if (isTimeout(cause)) this.#quietToMs = this.#nowMs() + TIMEOUTS_APART_MS_MIN
    }
  }

  /** A warning of the client is left out if it quotes a failure of an outage that has just been told. */
  readonly #warning = (text: string): void => {
    const isTold = this.#nowMs() - this.#toldMs < SAME_OUTAGE_MS
    if (!(isTold && this.#last.values().some((failure) => text.endsWith(failure)))) this.#tell(text)
  }

  answered(): void {
    this.#quietToMs = Number.NEGATIVE_INFINITY
    this.#told.clear()
    this.#failing.clear()
  }

  /** Like `answered`, for a stream of responses: a node that stays down is not named again after each. */
  readonly succeeded = (): void => {
    if (this.#failing.size === 0) return
    if (this.#urls.every((each) => this.#failing.has(each))) this.#told.clear()
    this.#failing.clear()
  }

  #isSilent(): boolean {
    // From a single URL, the client may have learnt of other nodes, which it tries next.
    return this.#failures > 1 && this.#urls.every((each) => this.#failing.get(each))
  }
}
