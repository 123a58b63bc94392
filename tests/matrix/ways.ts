// The ways from a client to the cluster. No balancer checks health, so the faulty node stays in use.

import { Agent, createServer as createHttpServer, request } from 'node:http'
import { createServer } from 'node:net'
import { pipeline } from 'node:stream'
import { LOOPBACK } from '../../cluster/local/ports.ts'
import { type Choose, listen, type Network, routeOf } from './network.ts'
import { INNER_HOST, type Stage } from './stage.ts'
import type { Entrance } from './subjects.ts'

const ADDRESSES = ['127.0.0.1', '127.0.0.2', '127.0.0.3']

type Open = (stage: Stage, client: string) => Promise<Entrance>

export const WAYS = {
  async list({ network }, client) {
    const open = (node: string) =>
      relay(network, client, () =>
        network.hasMet(client) || node === network.victim ? node : null,
      )
    return { nodes: (await Promise.all(network.nodes.map(open))).map(urlOf) }
  },

  /** Only this client can resolve the addresses that the nodes tell, so no other leaves its way. */
  async discovery({ network, advertised, certificate }) {
    const hosts = { [INNER_HOST]: [LOOPBACK] }
    return { nodes: [advertised.get(network.victim)!], ca: certificate.cert, hosts }
  },

  async balancer({ network }, client) {
    return { nodes: [urlOf(await relay(network, client, inTurn(network, client)))] }
  },

  async proxy({ network }, client) {
    const ports = new Map<string | null, number>()
    for (const node of network.nodes) ports.set(node, await relay(network, client, () => node))
    const choose = inTurn(network, client)
    const agent = new Agent({ keepAlive: true })
    const proxy = createHttpServer((incoming, outgoing) => {
      const { method, url: path, headers } = incoming
      const port = ports.get(choose(routeOf(`${method} ${path}`)!))
      const onward = request({ host: LOOPBACK, port, method, path, agent })
      for (const [name, value] of endToEnd(headers)) onward.setHeader(name, value!)
      onward.on('error', () => outgoing.headersSent || outgoing.writeHead(502).end())
      onward.on('response', (response) => {
        outgoing.writeHead(response.statusCode!, Object.fromEntries(endToEnd(response.headers)))
        pipeline(response, outgoing, () => {})
      })
      outgoing.on('close', () => outgoing.writableFinished || onward.destroy())
      incoming.pipe(onward)
    })
    proxy.keepAliveTimeout = 60_000
    return { nodes: [urlOf(await listen(proxy))] }
  },

  async name({ network, ports }, client) {
    const port = ports.spare()
    for (const [place, address] of ADDRESSES.entries())
      await relay(
        network,
        client,
        () => network.nodes[network.hasMet(client) ? place : 0]!,
        port,
        address,
      )
    return { nodes: [`http://nodes:${port}`], hosts: { nodes: ADDRESSES } }
  },
} satisfies Record<string, Open>

export type Way = keyof typeof WAYS

/**
 * Each route has its own turn. With one for all calls, a retry would meet the faulty node by chance, and
 * one call in some hundreds would meet it too often for any bound.
 */
function inTurn(network: Network, client: string): Choose {
  const turns = new Map<string, number>()
  return (route) => {
    if (!network.hasMet(client)) return network.victim
    const turn = turns.get(route) ?? 0
    turns.set(route, turn + 1)
    return network.nodes[turn % network.nodes.length]!
  }
}

function relay(network: Network, client: string, choose: Choose, port = 0, host = LOOPBACK) {
  const server = createServer((socket) => network.relay(client, socket, choose))
  return listen(server, port, host)
}

const urlOf = (port: number): string => `http://${LOOPBACK}:${port}`

const endToEnd = <Value>(headers: Record<string, Value>) =>
  Object.entries(headers).filter(([name]) => name !== 'connection' && name !== 'keep-alive')
