// Nodes that a test starts one by one, each with its own PEERS and DATA_DIR, as an operator would: also wrongly.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { Guard } from '../../cluster/local/guard.ts'
import { nodeProgram } from '../../cluster/local/node-program.ts'
import { leasePorts, portsOfNode } from '../../cluster/local/ports.ts'

const COMMAND = path.join(import.meta.dirname, '..', '..', 'cluster', 'sekali.mjs')

/** A machine has a number from 1 to 10. Its node is named after it, unless `NODE_ID` says otherwise. */
export async function machines() {
  const lease = await leasePorts()
  const directory = mkdtempSync(path.join(tmpdir(), 'sekali-hand-made-'))
  const running = new Set<ReturnType<typeof launch>>()
  const guard = new Guard(directory)
  const watch = () => guard.watch([...running].map(({ pid }) => pid))
  onTestFinished(async () => {
    await Promise.all([...running].map((one) => one.stop('SIGKILL')))
    rmSync(directory, { recursive: true })
    lease.release()
    guard.close()
  })

  function launch(args: string[], env = {}) {
    // Linux shares CPU time by session. Without one of its own, a node starves beside those of other tests.
    const child = spawn(process.execPath, args, { env: { ...process.env, ...env }, detached: true })
    const ended = once(child, 'close').then(([code, signal]) => code ?? signal)
    const one = {
      ...{ pid: child.pid!, text: '', ended },
      signal: (signal: NodeJS.Signals) => child.kill(signal),
      stop: (signal: NodeJS.Signals = 'SIGTERM') => {
        child.kill(signal)
        return ended
      },
      says: (part: string) => expect.poll(() => one.text).toContain(part),
    }
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (data) => (one.text += data))
    running.add(one)
    watch()
    child.once('exit', () => running.delete(one) && watch())
    return one
  }

  const ports = (machine: number) => portsOfNode(`n${machine}`, lease.basePort)
  const url = (machine: number) => `http://127.0.0.1:${ports(machine).port}`
  const peerUrl = (machine: number) => `http://127.0.0.1:${ports(machine).peerPort}`
  const dataOf = (machine: number | string) => path.join(directory, `${machine}`)

  /** Status 0: no response. */
  async function call(
    machine: number,
    route: string,
    body?: unknown,
    method = body ? 'POST' : 'GET',
  ) {
    const init = {
      method,
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    }
    const response = await fetch(url(machine) + route, init).catch(() => null)
    const text = (await response?.text().catch(() => '')) ?? ''
    const isJson = response?.headers.get('content-type')?.includes('json') && text !== ''
    return { status: response?.status ?? 0, body: isJson ? JSON.parse(text) : text }
  }
  const statusOf = async (...args: Parameters<typeof call>) => (await call(...args)).status

  return {
    ...{ url, peerUrl, dataOf, call, lease, launch },
    /** `peers`: a number is that machine under its own name; a pair is an id and a machine. */
    start(machine: number, peers: (number | [string, number])[], env = {}) {
      const PEERS = peers
        .map((peer) => (typeof peer === 'number' ? ([`n${peer}`, peer] as const) : peer))
        .map(([id, at]) => `${id}=${peerUrl(at)}`)
        .join()
      return launch([nodeProgram()], {
        ...{ NODE_ID: `n${machine}`, PEERS, PORT: ports(machine).port, DATA_DIR: dataOf(machine) },
        ...{ CLUSTER_SECRET: 's'.repeat(40), NEW_CLUSTER: 'on', DISK_RESERVE_BYTES: 0, ...env },
      })
    },
    async command(...words: string[]) {
      const one = launch([COMMAND, ...words])
      return { code: await one.ended, text: one.text }
    },
    async ready(...all: number[]) {
      for (const machine of all) await expect.poll(() => statusOf(machine, '/readyz')).toBe(200)
    },
    async listening(machine: number) {
      await expect.poll(() => statusOf(machine, '/livez')).toBe(200)
    },
    async add(at: number, id: string) {
      await expect.poll(() => statusOf(at, `/members/${id}`, undefined, 'PUT')).toBe(200)
    },
    /** Returns the status. */
    publish: (machine: number, ...ids: string[]) =>
      statusOf(
        machine,
        '/publish',
        ids.map((event_id) => ({ topic: 'orders', event_id })),
      ),
    async idsAt(machine: number) {
      const { body } = await call(machine, '/events?limit=1000')
      return body.events?.map(({ event_id }) => event_id) ?? body
    },
    cluster: async (machine: number) => (await call(machine, '/cluster')).body,
  }
}

export type Machines = Awaited<ReturnType<typeof machines>>
