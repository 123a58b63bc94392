// Decides what a call does next. It reads no clock, changes nothing and sends nothing: caller.ts does that.
//
// The Python client has the same function, and tests/client/retry-histories.json tests both.

import type { SekaliError } from '../../errors.ts'
import type { KnownNode } from './roster.ts'
import { type Attempt, count, givenUp, latestByNode } from './tries.ts'

/** The longest pause in the first round of failures. It doubles with each further round. */
const FIRST_PAUSE_MS = 50
const PAUSE_MS_MAX = 2_000
/** A proxy's maintenance page may ask for an hour, although the next request reaches another node. */
export const PROXY_RETRY_AFTER_MS_MAX = 2_000
/** Behind one address, a retry may reach the same silent node. Short attempts give more chances. */
const SHORT = { share: 1 / 3, attemptsMax: 6, bodyLengthMax: 32 * 1024 }
/** A node responds within its deadline of 10 s, so a longer attempt helps only on a slow link. */
const DOUBLINGS_AFTER_RESPONSE_MAX = 2
/** Without a deadline, a long attempt at a node that hangs would outlast the outage. */
const ENDLESS = { factorMax: 2, longMs: 12_000, longEvery: 4 }
/** Behind one address, so many connections must be refused. With one stale node of three, 2 in a million are. */
const BALANCED_REFUSALS = 12
/** Behind one address, so many connections must reach another cluster, and none this one. */
const BALANCED_SIGHTINGS = 24
/** A node is asked again at once with a newer identity or session, but only so often. */
const REPEATS_MAX = 3

/** What the client knows, beyond this call. */
export interface Known {
  /** In the order in which the client prefers them. */
  readonly nodes: readonly KnownNode[]
  readonly leader: KnownNode | null
  readonly memberCount: number | null
  /** True if the user has named one address, behind which there may be several nodes. */
  readonly isBalanced: boolean
  /** The nodes that have failed since another cluster was met, if this one has not responded since. */
  readonly sightings: ReadonlyMap<KnownNode, Sighting>
  readonly token: string | undefined
}

export interface Sighting {
  /** The responses of another cluster. 0 if the node has failed otherwise. */
  readonly count: number
  readonly identity: string | null
}

export interface Terms {
  readonly nowMs: number
  readonly leftMs: number
  /** From 0 up to 1, so that clients which have failed together do not return together. */
  readonly random: number
  /** The time for the first attempt. */
  readonly tryMs: number
  /** How much longer a node may hold a long poll. */
  readonly waitMs: number
  readonly kind: 'publish' | 'stream' | 'other'
  /** True if no other node can serve the call. */
  readonly isPinned: boolean
  readonly outlastsRefusals: boolean
  /** True if the step before was `move`. */
  readonly hasMoved: boolean
  /** After so many timeouts, the call ends as at its deadline. */
  readonly timeoutsMax: number | undefined
}

export interface Ask {
  readonly type: 'ask'
  readonly node: KnownNode
  readonly pauseMs: number
  /** The wait comes on top of it, within the deadline. */
  readonly timeoutMs: number
  readonly waitMs: number
  /** `cut`: by the deadline. */
  readonly length: Attempt['length']
}

export type Step =
  | Ask
  | { readonly type: 'move'; readonly identity: string | null }
  | { readonly type: 'refused' | 'late'; readonly error: SekaliError }

export function nextStep(attempts: readonly Attempt[], known: Known, terms: Terms): Step {
  const last = attempts.at(-1)
  if (last === undefined || terms.hasMoved) return ask(attempts, known, terms, known.nodes[0]!, 0)
  if (last.outcome === 'outdated') return ask(attempts, known, terms, last.node, 0)
  const successor = terms.isPinned ? undefined : successorOf(known)
  if (successor !== undefined) return { type: 'move', identity: successor.identity }
  if (!terms.outlastsRefusals && isRefusalFinal(attempts, known, terms)) {
    // The sender judges each call of a publish. Whoever has no deadline repeats its call, and needs the cause.
    const isOpen =
      terms.kind !== 'publish' && Number.isFinite(terms.leftMs) && attempts.some(({ open }) => open)
    return { type: 'refused', error: isOpen ? givenUp(attempts) : (last.cause as SekaliError) }
  }
  if (count(attempts, 'timeout') === terms.timeoutsMax) return late(attempts)

  const latest = latestByNode(attempts)
  const barredMs = (node: KnownNode): number =>
    Math.max(0, (latest.get(node)?.barredUntilMs ?? 0) - terms.nowMs)
  const { isQuick, rounds } = backoffOf(attempts, known)
  const node = nextNode([...latest.keys()], known, isQuick, barredMs)
  const doublings = isQuick || barredMs(node) > 0 ? 0 : rounds
  const jitterMs = terms.random * Math.min(PAUSE_MS_MAX, FIRST_PAUSE_MS * 2 ** doublings)
  return ask(attempts, known, terms, node, barredMs(node) + jitterMs)
}

/** False if one more outdated request counts as an outage. */
export function mayRepeat(attempts: readonly Attempt[]): boolean {
  return count(attempts.slice(-REPEATS_MAX), 'outdated') < REPEATS_MAX
}

function ask(
  attempts: readonly Attempt[],
  known: Known,
  terms: Terms,
  node: KnownNode,
  pauseMs: number,
): Step {
  const leftMs = terms.leftMs - pauseMs
  if (leftMs <= 0) return late(attempts)
  const factor = attempts.length === 0 ? 1 : timeFactor(attempts, known, terms, node)
  const fullMs = terms.tryMs * factor
  const length = leftMs < fullMs ? 'cut' : factor < 1 ? 'short' : 'full'
  // After a timeout, a long poll would hide for as long that the next node hangs, too.
  const waitMs = attempts.at(-1)?.outcome === 'timeout' ? 0 : terms.waitMs
  return { type: 'ask', node, pauseMs, timeoutMs: Math.min(leftMs, fullMs), waitMs, length }
}

const late = (attempts: readonly Attempt[]): Step => ({ type: 'late', error: givenUp(attempts) })

/** One call asks every node before it asks one of them again. `failed` has the latest last. */
function nextNode(
  failed: readonly KnownNode[],
  known: Known,
  isQuick: boolean,
  barredMs: (node: KnownNode) => number,
): KnownNode {
  const { nodes, sightings, isBalanced } = known
  // A verdict needs many responses of the user's address. And if one discovered address does not
  // work from here, the others probably do not either.
  const needsVerdict = isQuick && nodes.every((one) => failed.includes(one) || sightings.has(one))
  const returns = isBalanced && (needsVerdict || isDetour(failed.at(-1)!, known))
  if (returns) return nodes.find(({ given }) => given)!
  return nodes.toSorted(
    (one, other) => barredMs(one) - barredMs(other) || failed.indexOf(one) - failed.indexOf(other),
  )[0]!
}

/** Behind one address, a call needs many chances, which growing pauses would take away again. */
function backoffOf(attempts: readonly Attempt[], known: Known) {
  let [failures, votes, isQuick] = [0, 0, false]
  for (const { outcome, length, node } of attempts) {
    const isVote = outcome === 'refused' || outcome === 'foreign'
    // Only the named address leads to another cluster.
    const isCounted = isVote && (outcome === 'refused' || node.given || !known.isBalanced)
    votes = outcome === 'outage' ? 0 : votes + Number(isCounted)
    isQuick = isVote && votes <= BALANCED_SIGHTINGS
    const isShort = outcome === 'timeout' && length === 'short'
    if (!(isQuick || isShort || outcome === 'outdated' || isDetour(node, known))) failures += 1
  }
  const nodeCount = known.nodes.filter((node) => !isDetour(node, known)).length
  return { isQuick, rounds: Math.floor(Math.max(0, failures - 1) / nodeCount) }
}

/** As a multiple of `tryMs`. If the disks need 5 s, each first attempt is too short, so a timeout doubles it. */
function timeFactor(attempts: readonly Attempt[], known: Known, terms: Terms, node: KnownNode) {
  let [doublings, shorts] = [0, 0]
  for (const { outcome, length } of attempts) {
    if (outcome === 'timeout' && length === 'short') shorts += 1
    else if (outcome === 'timeout') doublings += 1
    else if (outcome === 'outage' && doublings >= DOUBLINGS_AFTER_RESPONSE_MAX)
      [doublings, shorts] = [DOUBLINGS_AFTER_RESPONSE_MAX, 0]
  }
  const isSmall = attempts.at(-1)!.bodyLength <= SHORT.bodyLengthMax
  const mayBeShort = isSmall && doublings > 0 && shorts < SHORT.attemptsMax
  if (mayBeShort && known.isBalanced && node.given) return SHORT.share
  // A healthy node begins a stream at once.
  if (terms.kind === 'stream') return 1
  if (!isSmall || Number.isFinite(terms.leftMs)) return 2 ** doublings
  // A commit may need the node's 10 s. The leader gets this time, because its attempt ends when it is
  // replaced. A client may be unable to reach it directly, so some attempts of a publish get it anywhere.
  const isTurn = doublings % ENDLESS.longEvery === DOUBLINGS_AFTER_RESPONSE_MAX
  const isLong = node === known.leader || (terms.kind === 'publish' && isTurn)
  const factorMax = Math.max(ENDLESS.factorMax, isLong ? ENDLESS.longMs / terms.tryMs : 0)
  return Math.min(2 ** doublings, factorMax)
}

/** One node may have an old clients file, so the others must agree, and a new token must not have helped. */
function isRefusalFinal(attempts: readonly Attempt[], known: Known, terms: Terms): boolean {
  const last = attempts.at(-1)!
  if (last.outcome !== 'refused' || last.refusal === 'awaitsToken') return false
  const refusals = attempts.filter(({ outcome }) => outcome === 'refused')
  // Only one change counts: a function may return another token each time.
  const change = refusals.findIndex(({ token }) => token !== refusals[0]!.token)
  if (change === -1 && last.token !== known.token) return false
  if (terms.isPinned || last.refusal === 'agreed') return true

  const ofOldToken = new Set(refusals.slice(0, Math.max(0, change)))
  const current = attempts.filter((attempt) => !ofOldToken.has(attempt))
  const latest = latestByNode(current)
  if (count([...latest.values()], 'outage') > 0) return false
  if (!known.nodes.every((node) => latest.has(node))) return false
  const admitted = current.findLastIndex(({ outcome }) => outcome === 'outage')
  if (known.isBalanced) return count(current.slice(admitted + 1), 'refused') >= BALANCED_REFUSALS
  // A named address may have left the cluster, and a discovered one may not work from here.
  const voters = known.nodes.filter(({ given, hasAnswered }) => given || hasAnswered)
  const refusing = voters.filter((node) => latest.get(node)!.outcome === 'refused')
  return 2 * refusing.length > Math.min(voters.length, known.memberCount ?? voters.length)
}

/** The client stays with its cluster as long as one of its nodes responds. Only named addresses lead it away. */
function successorOf({ nodes, sightings, isBalanced }: Known): Sighting | undefined {
  if (!nodes.every((node) => sightings.has(node))) return undefined
  const named = nodes.filter(({ given }) => given).map((node) => sightings.get(node)!)
  const foreign = named.filter((one) => one.count >= (isBalanced ? BALANCED_SIGHTINGS : 1))
  return 2 * foreign.length >= named.length ? foreign[0] : undefined
}

/** A discovered address that may not work from here. */
function isDetour({ given, hasAnswered }: KnownNode, { isBalanced }: Known): boolean {
  return isBalanced && !given && !hasAnswered
}

/** Milliseconds from now. 0 if the header is missing or not valid (RFC 9110, section 10.2.3). */
export function parseRetryAfter(header: string | null, nowMs: number): number {
  if (header === null) return 0
  const seconds = Number(header)
  const ms = Number.isNaN(seconds) ? Date.parse(header) - nowMs : seconds * 1000
  return Math.max(0, ms || 0)
}
