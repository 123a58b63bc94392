// The package sekali-client in workerd, Cloudflare's runtime: clients at the top of a module serve requests that overlap.
// There, timers and connections belong to the request that has made them, and vanish with it.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import http from 'node:http'
import { createRequire } from 'node:module'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { clusterOfFile } from '../fixture.ts'
import { volume } from '../volume.ts'
import { Project, tarball } from './project.ts'

/** The older one also binds each AbortController to a request. */
const VERSIONS = [...volume([], ['1.20261229.1']), '1.20260426.1']
const OVERLAP = 10

const project = new Project()
const cluster = await clusterOfFile({ count: 1 })
const proxyPort = cluster.ports.spare()
const proxyUrl = `http://127.0.0.1:${proxyPort}`

const WORKER = `
  import { Sekali } from 'sekali-client'
  const nodes = '${proxyUrl}'
  const limits = { deadlineMs: 20_000 }
  const faulty = ['http://127.0.0.1:${cluster.ports.spare()}', nodes + '/hangs']
  // Each client begins with its first node.
  Math.random = () => 0.2
  const clients = {
    plain: new Sekali({ nodes, ...limits }),
    inOrder: new Sekali({ nodes, inOrder: true, ...limits }),
    token: new Sekali({ nodes, token: () => fetch(nodes + '/healthz').then(() => 'secret'), ...limits }),
    shards: new Sekali({ shards: [nodes], inOrder: true, ...limits }),
    failover: new Sekali({ nodes: [...faulty, nodes], tryMs: 1_000, ...limits }),
  }
  const meet = (name, count) => fetch(nodes + '/meet/' + name + '/' + count)
  const calls = {
    async publish(sekali, name, id) {
      await meet(name, ${OVERLAP})
      return (await sekali.publish({ topic: name, event_id: id })).outcome
    },
    async everything(sekali, name, id) {
      await meet(name, ${OVERLAP})
      const event = { topic: name, event_id: id, payload: { id: 2n ** 63n + BigInt(id) } }
      const { outcome, position } = await sekali.publish(event)
      const told = [outcome, (await sekali.get(name, id)).payload.id === event.payload.id]
      told.push((await sekali.seen([event]))[0].position === position)
      told.push((await Array.fromAsync(sekali.events({ topic: name }))).some(({ event_id }) => event_id === id))
      for await (const { event_id } of sekali.follow({ topic: name, after: 0 })) if (event_id === id) break
      told.push((await sekali.cache({ near: true }).get(name, { load: () => 'loaded' })).value)
      const lock = await sekali.lock(name + '/turn', { waitMs: 60_000 })
      told.push((await sekali.publish({ topic: name }, { ifHeld: lock })).outcome)
      await lock.release()
      return told
    },
    async vanish(sekali, name) {
      await sekali.lock(name, { ttlMs: 3_000 })
      sekali.publish({ topic: name, event_id: 'held-back' })
      await meet('held-back', 2)
    },
    async survive(sekali, name) {
      const { outcome } = await sekali.publish({ topic: name, event_id: 'later' })
      const own = await sekali.lock(name + '/own', { ttlMs: 3_000 })
      // Each of the other two locks ends only with its TTL, so its own has been renewed by then.
      await sekali.lock(name, { waitMs: 60_000 })
      await fetch(nodes + '/locks/acquire', {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ resource: name + '/other', client_id: 'other', ttl_ms: 3_000 }),
      })
      await sekali.lock(name + '/other', { waitMs: 60_000 })
      await sekali.flush()
      return [outcome, own.signal.aborted]
    },
  }
  export default {
    async fetch(request) {
      const [, client, call, name, id] = new URL(request.url).pathname.split('/')
      // Programs that need \`env\` make their client in the first request.
      clients.lazy ??= new Sekali({ shards: [nodes], ...limits })
      return Response.json((await calls[call](clients[client], name, id).catch(String)) ?? null)
    },
  }`

const meetings = new Map()
/** Each passes on a publish that the proxy has held back, and resolves with the node's status. */
const heldBack = []

const proxy = http.createServer(async (request, response) => {
  const [, first, name, count] = request.url.split('/')
  if (first === 'hangs') return
  if (first === 'meet') return meet(name, Number(count), () => response.end())
  const body = Buffer.concat(await request.toArray())
  const pass = async () => {
    const { method, headers } = request
    const onward = http.request(cluster.urls[0] + request.url, { method, headers, agent: false })
    return (await once(onward.end(body), 'response'))[0]
  }
  if (body.includes('held-back')) {
    heldBack.push(async () => (await pass()).resume().statusCode)
    return meet('held-back', 2, () => {})
  }
  const answer = await pass().catch(() => null)
  if (answer === null || response.destroyed) return void (answer ?? response).destroy()
  answer.on('error', () => response.destroy())
  response.on('close', () => answer.destroy())
  answer.pipe(response.writeHead(answer.statusCode, answer.headers))
})

beforeAll(async () => {
  const runtimes = VERSIONS.map((version) => `workerd-${version}@npm:workerd@${version}`)
  await project.install(tarball('sekali-client'), 'esbuild', ...runtimes)
  project.write('worker.js', WORKER)
  // The conditions are those of Wrangler, and `node`, which OpenNext adds.
  const conditions = '--conditions=workerd,worker,node'
  const flags = ['--bundle', '--format=esm', conditions, '--outfile=bundle.js']
  await project.run(project.program('esbuild', 'bin/esbuild'), ['worker.js', ...flags])
  await once(proxy.listen(proxyPort, '127.0.0.1'), 'listening')
})

afterAll(() => {
  proxy.close().closeAllConnections()
  project.remove()
})

describe.each(VERSIONS)('in workerd %s', (version) => {
  const port = cluster.ports.spare()
  const visit = (route) => fetch(`http://127.0.0.1:${port}/${route}`).then((one) => one.json())
  const visitTogether = (route) =>
    Promise.all(Array.from({ length: OVERLAP }, (_, id) => visit(`${route}/${id}`)))

  beforeAll(async () => {
    const runtime = startWorkerd(version, port)
    const ended = once(runtime, 'close')
    await Promise.race([
      once(runtime.stdio[3], 'data'),
      ended.then(() => Promise.reject(new Error('workerd has not started'))),
    ])
    return () => (runtime.kill('SIGKILL') ? ended : undefined)
  })

  test.each(['plain', 'inOrder', 'token', 'shards', 'failover', 'lazy'])(
    'one client serves requests that overlap: %s',
    async (client) => {
      const name = `${client}-${port}`

      // These requests end with their publish, so they cannot send for others.
      const outcomes = await visitTogether(`${client}/publish/short-${name}`)
      expect(outcomes).toEqual(Array(OVERLAP).fill('accepted'))

      const told = await visitTogether(`${client}/everything/${name}`)
      expect(told).toEqual(
        Array(OVERLAP).fill(['accepted', true, true, true, 'loaded', 'accepted']),
      )
    },
  )

  test('a request that ends amid its calls holds up no other, and its event overtakes none', async () => {
    const name = `vanished-${port}`
    expect(await visit(`inOrder/vanish/${name}`)).toBeNull()

    const told = await visit(`inOrder/survive/${name}`)
    const lateStatus = await heldBack.pop()()

    expect(told).toEqual(['accepted', false])
    expect(lateStatus).not.toBe(200)
    expect(await cluster.client().get(name, 'held-back')).toBeNull()
  })
})

/** It writes to its file descriptor 3 when it listens. */
function startWorkerd(version, port) {
  project.write(
    'config.capnp',
    `using Workerd = import "/workerd/workerd.capnp";
    const config :Workerd.Config = (
      services = [
        (name = "main", worker = (modules = [(name = "bundle.js", esModule = embed "bundle.js")], compatibilityDate = "2025-01-01")),
        (name = "internet", network = (allow = ["127.0.0.1/32"])),
      ],
      sockets = [(name = "http", address = "127.0.0.1:${port}", http = (), service = "main")],
    );`,
  )
  const binary = createRequire(path.join(project.directory, 'worker.js'))(`workerd-${version}`)
  return spawn(binary.default, ['serve', '--control-fd=3', 'config.capnp'], {
    cwd: project.directory,
    stdio: ['ignore', 'ignore', 'inherit', 'pipe'],
  })
}

/** Lets all go on when `count` have come. */
function meet(name, count, goOn) {
  const waiting = [...(meetings.get(name) ?? []), goOn]
  meetings.set(name, waiting.length < count ? waiting : [])
  if (waiting.length === count) for (const one of waiting) one()
}
