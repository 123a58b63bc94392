// NATS JetStream for `npm run bench -- --against tests/tools/nats/driver.mjs`: a stream with three
// replicas and `sync_interval: always`, which deduplicates by Nats-Msg-Id for two minutes.
//
// NATS_SERVER names the program, version 2.14 or later. By default it is nats-server on the PATH.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { AckPolicy, jetstream, jetstreamManager } from '@nats-io/jetstream'
import { connect } from '@nats-io/transport-node'
import { leasePorts } from '../../../cluster/local/ports.ts'
import { Link } from './link.mjs'

const NODES = [0, 1, 2]
const STREAM = 'events'
const BATCH_EVENTS = 100
const PREFETCHED = 100
const START_MS_MAX = 30_000
/** The error for a copy whose first one is not committed yet. A sender then tries again. */
const FIRST_COPY_IN_FLIGHT = 10158
let basePort
const portOf = (node) => basePort + node
const connectTo = (node) => connect({ servers: `127.0.0.1:${portOf(node)}` })
const routeOf = (node) => `127.0.0.1:${basePort + NODES.length + node}`

export const driver = {
  name: 'nats',
  promise: 'fsynced by a majority',
  batch: { inFlight: 16, eventsPerRequest: BATCH_EVENTS },
  modes: ['single', 'concurrent', 'batch', 'steady', 'calls', 'work', 'workers'],
  async start(directory) {
    basePort ??= (await leasePorts()).basePort
    const servers = NODES.map((node) => startServer(directory, node))
    const stopServers = () => Promise.all(servers.map(stopServer))
    try {
      await Promise.all(servers.map((server) => once(server, 'spawn')))
      return { ...(await clusterOf(stopServers)), pids: servers.map(({ pid }) => pid) }
    } catch (error) {
      await stopServers()
      throw error
    }
  },
}

function startServer(directory, node) {
  const file = path.join(directory, `${node}.json`)
  const routes = NODES.map((other) => `nats-route://${routeOf(other)}`)
  const settings = {
    ...{ server_name: String(node), listen: `127.0.0.1:${portOf(node)}` },
    jetstream: { store_dir: path.join(directory, String(node)), sync_interval: 'always' },
    cluster: { name: 'bench', listen: routeOf(node), routes },
  }
  writeFileSync(file, JSON.stringify(settings))
  // A session of its own, as our nodes have: the scheduler may share time between sessions.
  const server = spawn(process.env.NATS_SERVER ?? 'nats-server', ['-c', file], {
    stdio: 'ignore',
    detached: true,
  })
  const kill = () => server.kill('SIGKILL')
  process.once('exit', kill)
  return server.once('exit', () => process.off('exit', kill))
}

async function stopServer(server) {
  if (server.kill('SIGKILL')) await once(server, 'exit')
}

async function clusterOf(stopServers) {
  const admin = await eventually(() => connectTo(0))
  const { streams, consumers } = await eventually(() => jetstreamManager(admin, { timeout: 1_000 }))
  const stream = { name: STREAM, subjects: ['event.*'], num_replicas: 3, allow_batched: true }
  await eventually(() => streams.add(stream))
  const leader = () => eventually(async () => leaderIn(await streams.info(STREAM)))
  /** A consumer is a Raft group of its own. Its workers connect to the leader of that. */
  const addConsumer = async (name) => {
    const consumer = { durable_name: name, ack_policy: AckPolicy.Explicit, max_ack_pending: -1 }
    await eventually(() => consumers.add(STREAM, { ...consumer, ack_wait: 60e9 }))
    return eventually(async () => leaderIn(await consumers.info(STREAM, name)))
  }
  await leader()
  return {
    leader,
    connect: async ([node], timeoutMs) => publisher(await Link.open(portOf(node), timeoutMs)),
    library: async () => ({
      ...library(await connectTo(await leader())),
      work: async (name, ...rest) =>
        libraryWorker(await connectTo(await addConsumer(name)), name, ...rest),
    }),
    group: async (name, timeoutMs) =>
      workers(await Link.open(portOf(await addConsumer(name)), timeoutMs), name),
    stored: async () => (await eventually(() => streams.info(STREAM))).state.messages,
    stop: () => admin.close().then(stopServers),
  }
}

function leaderIn({ cluster }) {
  if (cluster?.leader && cluster.replicas.every(({ current }) => current))
    return Number(cluster.leader)
  throw new Error('no leader that all replicas follow')
}

/** Servers refuse requests until they have found each other. */
async function eventually(ask) {
  for (const untilMs = performance.now() + START_MS_MAX; ; await sleep(50)) {
    try {
      return await ask()
    } catch (error) {
      if (performance.now() > untilMs) throw error
    }
  }
}

function publishCommand({ topic, key, json }, replyTo) {
  const head = `NATS/1.0\r\nNats-Msg-Id: ${key}\r\n\r\n`
  const sizes = `${head.length} ${head.length + json.length}`
  return `HPUB event.${topic} ${replyTo} ${sizes}\r\n${head}${json.toString('latin1')}\r\n`
}

/** Batches are parts of one endless "fast batch", whose acks name the last sequence number stored. */
function publisher(link) {
  const unacknowledged = []
  let sequence = 0
  const batchInbox = `batch${link.inbox}`
  const onAck = (response) => {
    const ack = response instanceof Error ? {} : JSON.parse(response.body)
    if (ack.type !== 'ack')
      for (const { reject } of unacknowledged.splice(0))
        reject(new Error(response.body ?? response))
    while (unacknowledged[0]?.last <= ack.seq) unacknowledged.shift().resolve()
  }
  link.listen('b.>', onAck, batchInbox)
  const publishBatch = (events) => {
    for (const event of events) {
      const step = `${++sequence}.${sequence === 1 ? 0 : 1}`
      link.write(publishCommand(event, `${batchInbox}b.${BATCH_EVENTS}.fail.${step}.$FI`))
    }
    return new Promise((resolve, reject) =>
      unacknowledged.push({ last: sequence, resolve, reject }),
    )
  }
  const publishOne = async (event) => {
    for (;;) {
      const body = await link.request((replyTo) => publishCommand(event, replyTo))
      if (body.includes('"seq":') && !body.includes('"error":')) return
      if (!body.includes(`"err_code":${FIRST_COPY_IN_FLIGHT}`)) throw new Error(body)
    }
  }
  return {
    publish: (events) => (events.length === 1 ? publishOne(events[0]) : publishBatch(events)),
    close: async () => link.close(),
  }
}

function library(connection) {
  const client = jetstream(connection)
  const publish = (event) =>
    client
      .publish(`event.${event.topic}`, JSON.stringify(event), {
        msgID: `${event.topic}/${event.event_id}`,
      })
      .catch((error) =>
        error.code === FIRST_COPY_IN_FLIGHT ? publish(event) : Promise.reject(error),
      )
  return { publish, close: () => connection.close() }
}

/** It prefetches as the library does by default, so a message waits only for the confirmation of its ack. */
async function libraryWorker(connection, name, concurrency, handle) {
  const consumer = await jetstream(connection).consumers.get(STREAM, name)
  const messages = await consumer.consume({ max_messages: Math.max(PREFETCHED, 2 * concurrency) })
  const shared = messages[Symbol.asyncIterator]()
  const lanes = Array.from({ length: concurrency }, async () => {
    for (let next = await shared.next(); !next.done; next = await shared.next()) {
      handle(next.value.json())
      await next.value.ackAck({ timeout: START_MS_MAX })
    }
  })
  const stop = () => Promise.all([messages.stop(), ...lanes]).then(() => connection.close())
  return { stop }
}

/** The acks and the next pull leave together. Only the last ack asks for a confirmation. */
function workers(link, consumer) {
  const all = []
  const join = (number) => {
    const worker = { inbox: `worker${link.inbox}`, name: `w${number}`, acks: [], pull: null }
    const onMessage = (message) => {
      if (message.replyTo?.startsWith('$JS.ACK.') !== true)
        worker.pull?.reject(new Error(message.body ?? message))
      else if (worker.acks.push(message.replyTo) === worker.pull.max) worker.pull.resolve()
    }
    link.listen(worker.name, onMessage, worker.inbox)
    return worker
  }
  return {
    async next(number, max) {
      all[number] ??= join(number)
      const worker = all[number]
      const last = worker.acks.pop()
      for (const ack of worker.acks.splice(0)) link.write(`PUB ${ack} 0\r\n\r\n`)
      const confirmed = last && link.request((replyTo) => `PUB ${last} ${replyTo} 0\r\n\r\n`)
      worker.pull = { max, ...Promise.withResolvers() }
      const subjects = `$JS.API.CONSUMER.MSG.NEXT.${STREAM}.${consumer} ${worker.inbox}${worker.name}`
      link.write(`PUB ${subjects} ${String(max).length}\r\n${max}\r\n`)
      await Promise.all([confirmed, worker.pull.promise])
      return max
    },
    close: async () => link.close(),
  }
}
