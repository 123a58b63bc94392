// Nodes to back up: those of tests/node/harness.ts behind a socket, which a test can make fail.

import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import { crc32 } from 'node:zlib'
import { expect, onTestFinished } from 'vitest'
import { FRAME, type Frame, framesIn, sealFrame } from '../../../../client/contract/files/backup.ts'
import { type SaveOptions, saveInto } from '../../../../cluster/commands/backup/save.ts'
import type { RetentionOp } from '../../../../node/capabilities/retention/ops.ts'
import { createApiServer } from '../../../../node/front/http/server.ts'
import { newDirectory } from '../../../node/data-dir/restore/tools.ts'
import { type NodeOptions, startNodes, type TestNode, turnsUntil } from '../../../node/harness.ts'
import { unpackedText } from '../../../unpacked.ts'

export interface Served extends TestNode {
  readonly url: string
}

export const newFolder = (): string => path.join(newDirectory(), 'backup')

export async function listen(listener: RequestListener): Promise<string> {
  const server = createServer(listener)
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void server.close().closeAllConnections())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

let clusters = 0

export async function servedNodes(count: number, options: NodeOptions = {}): Promise<Served[]> {
  const nodes = await startNodes(count, { random: 1 / ++clusters / 2, ...options })
  const [{ clock, backend }] = nodes as [TestNode]
  // The leader raises the log format when all nodes have known it for a minute.
  for (const ms of [100, 60_000]) clock.advance(ms)
  await turnsUntil(() => backend.formats.own.min === backend.formats.own.max)
  return Promise.all(nodes.map(served))
}

export const servedNode = async (options?: NodeOptions) => (await servedNodes(1, options))[0]!

export async function served(node: TestNode): Promise<Served> {
  const server = createApiServer(node.api, node.app, 100)
  onTestFinished(() => server.close(0))
  return { ...node, url: `http://127.0.0.1:${await server.listen('127.0.0.1', 0)}` }
}

interface Change {
  /** What the client gets. If it is not all, the connection breaks after it. */
  readonly bytes?: (frames: readonly Frame[]) => Uint8Array | Promise<Uint8Array>
}

/** Passes GET /backup on to the node, and changes the response. */
export async function through({ url }: Served, { bytes = joined }: Change) {
  const asked: string[] = []
  const proxy = await listen(async (request, response) => {
    asked.push(request.url!)
    const answer = await fetch(url + request.url)
    const frames = await framesOf(answer)
    const sent = await bytes(frames)
    const headers = [...answer.headers].filter(([name]) => name.startsWith('sekali-'))
    response.writeHead(200, Object.fromEntries(headers))
    if (sent.length === joined(frames).length) response.end(sent)
    else response.write(sent, () => response.socket?.end())
  })
  return { url: proxy, asked }
}

async function framesOf({ body }: Response): Promise<Frame[]> {
  const frames: Frame[] = []
  for await (const frame of framesIn(body!, crc32)) frames.push(frame)
  return frames
}

export const joined = (frames: readonly Frame[]) => Buffer.concat(frames.map(({ bytes }) => bytes))

export function backup(
  nodes: { readonly url: string } | readonly { readonly url: string }[],
  folder: string,
  options: Partial<SaveOptions> = {},
) {
  return saveInto(folder, {
    nodes: [nodes].flat().map(({ url }) => url),
    ...{ shard: { number: 0, of: 1 }, consistency: 'linearizable', checkAll: false },
    onDamage: (damage) => expect.unreachable(damage),
    ...options,
  })
}

/** The files that 2edddd3 wrote. */
export async function backupOfFormat1({ url }: Served, folder: string, after = 0): Promise<void> {
  const answer = await fetch(`${url}/backup?after=${after}&consistency=local`)
  const frames = await framesOf(answer)
  const { cluster: _, ...summary } = JSON.parse(Buffer.from(frames.at(-1)!.content).toString())
  const [events, records] = [FRAME.events, FRAME.records].map((wanted) =>
    joined(frames.filter(({ kind }) => kind === wanted)),
  )
  const last = sealFrame(FRAME.summary, Buffer.from(JSON.stringify(summary)), crc32)
  const { position } = summary
  if (position > after) writeFileSync(path.join(folder, `events-${after + 1}-${position}`), events!)
  writeFileSync(path.join(folder, `state-${position}`), Buffer.concat([records!, last]))
}

let ids = 0

/** Each event is a stored value of its own. */
export async function publish(node: TestNode, topic: string, count = 1, payload: object = {}) {
  for (let place = 0; place < count; place += 1) {
    const { status } = await node.publish({ topic, event_id: `${++ids}`, payload })
    expect(status).toBe(200)
  }
}

export async function post(node: TestNode, route: string, body: object, method = 'POST') {
  const init = { method, headers: { 'content-type': 'application/json' } }
  const reply = await node.request(route, { ...init, body: JSON.stringify(body) })
  expect(reply, reply.text).toMatchObject({ status: 200 })
  return reply.body
}

export async function ask({ backend, clock }: TestNode, op: RetentionOp): Promise<void> {
  await backend.request([['retention', op]], clock.monotonicMs() + 10_000)
}

/** Forgets events and their ids up to a position, as a rule does. */
export async function expire(node: TestNode, topic: string, to: number): Promise<void> {
  await ask(node, { type: 'set', rules: [{ topic, maxAgeSec: 1e9 + to, maxIdAgeSec: 2e9 }] })
  const rule = node.machine.records.store.lastNumber
  await ask(node, { type: 'vote', node: 'n1', members: 1, votes: [[rule, to, to]] })
}

export async function purge({ machine }: TestNode): Promise<void> {
  for (
    let step = await machine.maintenance.purge();
    step !== 'done';
    step = await machine.maintenance.purge()
  ) {
    if (step === 'checkpoint') await machine.recorded((await machine.checkpoint())!.index)
  }
}

/** The events that a node shows, as `position topic`. */
export async function shown(node: TestNode): Promise<string[]> {
  const { events } = (await node.request('/events?after=0&limit=1000')).body
  return events.map(({ position, topic }: Record<string, string>) => `${position} ${topic}`)
}

/** Without their ids and log indexes. */
export function filesIn(folder: string): string[] {
  const short = (name: string) => /^events-\d+-\d+|^state-\d+/.exec(name)?.[0] ?? name
  return readdirSync(folder).map(short).sort()
}

export function fileIn(folder: string, start: string): string {
  return path.join(folder, readdirSync(folder).find((name) => name.startsWith(start))!)
}

export function filesWith(folder: string, text: string): string[] {
  return readdirSync(folder).filter((name) => unpackedText(path.join(folder, name)).includes(text))
}

export const DAMAGE: Readonly<Record<string, (file: string) => void>> = {
  changed(file) {
    const bytes = readFileSync(file)
    bytes[bytes.length - 20]! ^= 1
    writeFileSync(file, bytes)
  },
  cut: (file) => writeFileSync(file, readFileSync(file).subarray(0, -5)),
  empty: (file) => writeFileSync(file, ''),
  missing: (file) => rmSync(file),
}
