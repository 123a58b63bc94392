// A load balancer in front of real nodes, which loses responses and kills the leader.

import { once } from 'node:events'
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'
import { LOOPBACK } from '../../cluster/local/ports.ts'
import type { ClusterProcesses } from '../../cluster/local/processes.ts'

/** Batches are requests with different bodies, counted from 1. */
export interface Faults {
  /** Each of these costs the next response: its own, unless its node dies first. */
  readonly lost: readonly number[]
  /** The leader is killed while this one is on its way. */
  readonly killing?: number
}

/** Sends each request to the next node that runs. */
export class Balancer {
  lost = 0
  killed: string | null = null
  readonly #batches = new Set<string>()
  readonly #cluster: ClusterProcesses
  readonly #faults: Faults
  #requests = 0
  #lossesDue = 0

  constructor(cluster: ClusterProcesses, faults: Faults) {
    this.#cluster = cluster
    this.#faults = faults
  }

  async listen(): Promise<string> {
    const server = createServer((incoming, outgoing) => {
      this.#relay(incoming, outgoing).catch(() => outgoing.writeHead(502).end())
    })
    onTestFinished(() => void server.close())
    await once(server.listen(0, LOOPBACK), 'listening')
    return `http://${LOOPBACK}:${(server.address() as AddressInfo).port}`
  }

  async #relay(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    const cluster = this.#cluster
    const body = await buffer(incoming)
    const known = this.#batches.size
    this.#batches.add(body.toString('latin1'))
    const batch = this.#batches.size > known ? this.#batches.size : 0
    if (this.#faults.lost.includes(batch)) this.#lossesDue += 1
    const leader = batch === this.#faults.killing ? await cluster.waitForLeader() : null

    const { running } = cluster
    const node = cluster.url(running[this.#requests++ % running.length]!)
    const options = { method: 'POST', headers: incoming.headers, agent: false }
    const upstream = request(node + incoming.url, options)
    upstream.end(body, () => {
      if (leader === null) return
      this.killed = leader
      void cluster.kill(leader)
    })
    const [response] = (await once(upstream, 'response')) as [IncomingMessage]
    const responseBody = await buffer(response)

    if (this.lost < this.#lossesDue) {
      this.lost += 1
      outgoing.destroy()
    } else outgoing.writeHead(response.statusCode!, response.headers).end(responseBody)
  }
}
