// Kills and restarts nodes of a local cluster, for `sekali kill`, `sekali restart` and the buttons
// on the page. `start` provides this service; a node never does.
//
//   POST /nodes/NODE/kill?for=SECONDS    NODE is an id, or `leader`
//   POST /nodes/NODE/restart?wait        with `wait`, responds when the node is ready
//
// Only programs on this machine can reach it. Of all web pages, only those of the nodes may use it:
// a browser sends the origin of the page with each request, and other origins are refused.

import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { CommandError } from '../commands/common/args.ts'
import { detailOf, NodeClient } from '../commands/common/node-client.ts'
import { holdsWithin } from '../commands/common/poll.ts'
import { agreedLeader } from './leaders.ts'
import { LOOPBACK } from './ports.ts'
import type { ClusterProcesses } from './processes.ts'

const READY_MS_MAX = 20_000

/**
 * `start` starts a killed node again after this time. It is long enough to see on the page what the
 * other nodes do without the killed one.
 */
const AWAY_SECONDS = 5
const AWAY_SECONDS_MAX = 3_600

interface Answer {
  readonly status: number
  readonly body: { readonly node: string; readonly for?: number } | { readonly error: string }
}

export class Control {
  readonly url: string
  readonly #server: Server

  private constructor(server: Server) {
    this.#server = server
    this.url = `http://${LOOPBACK}:${(server.address() as AddressInfo).port}`
  }

  static async open(clusters: readonly ClusterProcesses[]): Promise<Control> {
    const server = createServer((request, response) => void serve(clusters, request, response))
    server.listen(0, LOOPBACK)
    await once(server, 'listening')
    return new Control(server)
  }

  close(): void {
    this.#server.close()
    this.#server.closeAllConnections()
  }
}

async function serve(
  clusters: readonly ClusterProcesses[],
  { method, url = '', headers: { origin } }: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const urls = clusters.flatMap((cluster) => cluster.urls)
  const pages = urls.flatMap((page) => [page, page.replace(LOOPBACK, 'localhost')])
  const isAllowed = origin === undefined || pages.includes(origin)
  const headers = {
    'content-type': 'application/json',
    ...(isAllowed && origin !== undefined && { 'access-control-allow-origin': origin }),
  }
  const { status, body } = !isAllowed
    ? refusal(403, 'only pages of the nodes may do this')
    : method !== 'POST'
      ? refusal(405, 'only POST')
      : await carryOut(clusters, new URL(url, 'http://control')).catch((error: unknown) =>
          refusal(500, error instanceof CommandError ? error.message : String(error)),
        )
  response.writeHead(status, headers).end(`${JSON.stringify(body)}\n`)
}

/** Nodes of several shards with the same id share a machine, so they share its fate. */
async function carryOut(
  clusters: readonly ClusterProcesses[],
  { pathname, searchParams }: URL,
): Promise<Answer> {
  const [, name, action] = /^\/nodes\/(\w+)\/(kill|restart)$/.exec(pathname) ?? []
  if (name === undefined) return refusal(404, 'POST /nodes/NODE/kill or /nodes/NODE/restart')
  const cluster = clusters[0]!
  const node = name === 'leader' ? agreedLeader(await cluster.stats(), cluster.ids.length) : name
  if (node === null) return refusal(404, 'there is no leader now')
  const having = clusters.filter((each) => each.ids.includes(node))
  if (having.length === 0) return refusal(404, `there is no node ${node}`)
  if (action === 'restart') {
    for (const each of having) each.reloadProgram()
    await Promise.all(having.map((each) => each.restart(node)))
    if (searchParams.has('wait')) await Promise.all(having.map((each) => untilReady(each, node)))
    return { status: 200, body: { node } }
  }
  const seconds = Number(searchParams.get('for') ?? AWAY_SECONDS)
  if (!(seconds >= 0 && seconds <= AWAY_SECONDS_MAX)) {
    return refusal(400, `for must be 0 to ${AWAY_SECONDS_MAX} seconds`)
  }
  const running = having.filter((each) => each.pid(node) !== null)
  if (running.length === 0) return refusal(409, `${node} does not run`)
  await Promise.all(running.map((each) => each.killFor(node, 1_000 * seconds)))
  return { status: 200, body: { node, for: seconds } }
}

/** Rejects if the node has not caught up in time: then the next one must not be stopped. */
export async function untilReady(
  cluster: ClusterProcesses,
  node: string,
  timeoutMs = READY_MS_MAX,
  everyMs?: number,
): Promise<void> {
  const client = new NodeClient(cluster.url(node))
  let why = ''
  const fail = (): never => {
    const log = cluster.dataDir.logPath(node)
    throw new CommandError(`${node} was started, but is not ready${why}; see ${log}`)
  }
  const isReady = async (): Promise<boolean> => {
    const response = await client.request('GET', '/readyz').catch(() => null)
    const hasEnded = cluster.pid(node) === null
    why = hasEnded ? ': it has ended' : detailOf(response?.body)
    return response?.status === 200 || (hasEnded && fail())
  }
  if (!(await holdsWithin(timeoutMs, isReady, everyMs).finally(() => client.close()))) fail()
}

function refusal(status: number, error: string): Answer {
  return { status, body: { error } }
}
