// Steps of those who ship logs: an OpenTelemetry exporter, a client of Loki, and `publish --parse`.

import { hash } from 'node:crypto'
import { appendFileSync } from 'node:fs'
import { hostname } from 'node:os'
import path from 'node:path'
import { LOKI_PATH, LOKI_TYPES, pushOf } from '../../node/capabilities/logs/loki.ts'
import {
  encode,
  line,
  MEDIA_TYPES,
  type OtlpRequest,
  requestOf,
  TIME,
} from '../../node/capabilities/logs/otlp.ts'
import { healthy, soon } from '../checks.ts'
import { type Draft, type Model, must } from '../model.ts'
import type { World } from '../world.ts'
import { hasRoom, type Kinds, kind, oneOf, pick, picked, topic } from './step.ts'

const EVENTS_MAX = 5_000

interface Export {
  readonly topic: string
  readonly route: string
  readonly type: string
  readonly body: Buffer<ArrayBuffer>
  readonly drafts: readonly Draft[]
}

/** The requests of each history, which an exporter may send again, also after a restore. */
const exportsOf = new WeakMap<Model, Export[]>()

/** Retries as an exporter does. The response has no positions, so they come from POST /seen. */
async function send(
  { topic, route, type, body, drafts }: Export,
  pick: number,
  model: Model,
  world: World,
) {
  const number = model.homes(topic)[0]!
  const shard = model.shards[number]!
  const node = picked(healthy(shard, world.nodes[number]!), pick)
  await world.eventually('an export succeeds', async () => {
    const request = { method: 'POST', headers: { 'content-type': type }, body }
    const response = await node.fetch(`${route}topic=${topic}`, request)
    const text = await response.text()
    must([200, 204, 503].includes(response.status), 'an exporter drops no batch', text)
    soon(response.ok, text)
  })
  await mustBeStored(topic, drafts, pick, model, world)
}

async function mustBeStored(
  topic: string,
  drafts: readonly Draft[],
  pick: number,
  model: Model,
  world: World,
) {
  const number = model.homes(topic)[0]!
  const shard = model.shards[number]!
  const node = picked(healthy(shard, world.nodes[number]!), pick)
  const { results } = await world.eventually('a node responds to reads', () =>
    node.json<{ results: { position: number | null }[] }>('/seen?consistency=linearizable', {
      ids: drafts.map(({ id }) => ({ topic, event_id: id })),
    }),
  )
  const outcomes = drafts.map((draft, index) => {
    const { position } = results[index]!
    must(position !== null, 'an acknowledged record is stored', draft.id)
    return { ...draft, position, outcome: 'duplicate' }
  })
  shard.published(outcomes, true)
}

/** After its ids have expired or a restore has dropped them, a repeat would reuse the serial numbers. */
function isRemembered(model: Model, { topic, drafts }: Pick<Export, 'topic' | 'drafts'>): boolean {
  const events = model.shardsOf(topic)[0]!.matching(topic)
  const kept = new Set(events.filter(({ identity }) => identity === 'kept').map(({ id }) => id))
  return drafts.every(({ id }) => kept.has(id))
}

const shortHash = (content: string | Buffer): string => hash('sha256', content).slice(0, 32)

/** A log file, with the ids that docs/guides/logs.md gives its lines. */
class LogFile {
  readonly topic: string
  readonly name: string
  readonly drafts: Draft[] = []
  readonly path: string
  #chain: string
  #offset = 0

  constructor(topic: string, name: string, directory: string) {
    this.path = path.join(directory, name)
    this.topic = topic
    this.name = name
    this.#chain = hash('sha256', name)
  }

  /** Lines that become one event. Returns them as they are written. */
  add(lines: readonly string[]): string {
    const ids = lines.map((text) => {
      this.#chain = hash('sha256', `${this.#chain}:${text.length}:${text}`)
      this.#offset += text.length + 1
      return `${this.#offset - text.length - 1}-${this.#chain.slice(0, 32)}`
    })
    const payload = JSON.stringify({
      line: lines.join('\n'),
      level: 'error',
      host: hostname(),
      file: this.path,
    })
    this.drafts.push({ topic: this.topic, id: ids[0]!, isCloudEvent: false, payload })
    return `${lines.join('\n')}\n`
  }
}

const filesOf = new WeakMap<Model, LogFile>()

/** Older releases lack these. */
export const SHIPPER_STEPS: Kinds = {
  pushLines: kind(
    { topic, protocol: oneOf('snappy', 'json', 'lines'), count: oneOf(1, 30), pick },
    ({ topic, protocol, count, pick }, model, world) => {
      const texts = Array.from({ length: count }, () => `<<${++model.serial}>>`)
      const lines = texts.map((msg) => JSON.stringify({ ts: TIME, level: 'WARNING', msg }))
      const [route, type, body] =
        protocol === 'lines'
          ? ['/v1/lines', 'application/x-ndjson', Buffer.from(lines.join('\n'))]
          : [
              LOKI_PATH,
              LOKI_TYPES[protocol],
              pushOf(protocol, { stream: {}, values: lines.map((text) => [TIME, text]) }),
            ]
      const drafts = texts.map((body) => {
        const attributes = { level: 'WARNING', ts: TIME }
        const payload = JSON.stringify({
          body,
          severity: 'WARN',
          severity_number: 13,
          attributes,
          resource: {},
        })
        return { topic, id: `${shortHash(`${TIME} ${payload}`)}-0`, isCloudEvent: false, payload }
      })
      const made = { topic, route: `${route}?dedup=line&`, type, body, drafts }
      exportsOf.set(model, [...(exportsOf.get(model) ?? []), made])
      return send(made, pick, model, world)
    },
    ({ count }, model) => hasRoom(null, model) && model.serial + count <= EVENTS_MAX,
  ),

  /** The file grows, perhaps in the middle of a stack trace, and is published from its beginning. */
  publishFile: kind(
    { topic, continues: oneOf(true, false), records: oneOf(0, 1, 20), pick },
    async ({ topic, continues, records, pick }, model, world) => {
      await world.disarm()
      let file = filesOf.get(model)
      if (file === undefined || !isRemembered(model, file))
        file = new LogFile(topic, `${++model.serial}.log`, world.directory)
      filesOf.set(model, file)
      const known = file.drafts.length
      const last = model
        .shardsOf(file.topic)[0]!
        .readable(file.topic)
        .findLast(({ id }) => id === file.drafts.at(-1)?.id)
      // The rest of a forgotten record would count as forgotten.
      let text =
        continues && last?.content === 'kept'
          ? file.add([`\tat <<${++model.serial}>>`, '\tat b'])
          : ''
      for (let left = Math.max(records, 1 - file.drafts.length); left > 0; left -= 1) {
        const serial = ++model.serial
        text += file.add([
          `2026-01-01T00:00:00Z ERROR <<${serial}>>`,
          ...Array(left % 3).fill(`\tat <<${serial}>>`),
        ])
      }
      appendFileSync(file.path, text)
      const parameters = [
        '--lines',
        file.path,
        '--parse',
        '--file-id',
        file.name,
        '--topic',
        file.topic,
      ]
      await world.eventually('a file is published', async () => {
        const { code, output } = await world.command('publish', parameters)
        const deleted = Number(/^(\d+) of the duplicates are not stored/m.exec(output)?.[1] ?? 0)
        const ids = new Set(file.drafts.map(({ id }) => id))
        const events = model.shardsOf(file.topic)[0]!.matching(file.topic)
        const mayBeDeleted = events.filter(({ id, content }) => ids.has(id) && content !== 'kept')
        soon(new RegExp(`^errors +${deleted}$`, 'm').test(output), output)
        must(code === (deleted === 0 ? 0 : 1), 'publish has a true exit code', output)
        const areDeleted = mayBeDeleted.filter(
          ({ content, identity }) => content === 'gone' && identity === 'kept',
        )
        must(deleted >= areDeleted.length, 'a deleted line is named', output)
        must(deleted === 0 || mayBeDeleted.length > 0, 'a kept line is not called deleted', output)
      })
      const added = file.drafts.slice(known)
      if (added.length > 0) await mustBeStored(file.topic, added, pick, model, world)
    },
    (_, model) => hasRoom(null, model) && model.serial + 30 <= EVENTS_MAX,
  ),
}

export const LOG_STEPS: Kinds = {
  exportLogs: kind(
    // 300 records of 1,000 bytes need two entries.
    {
      topic,
      encoding: oneOf('protobuf', 'json'),
      count: oneOf(1, 30, 300),
      bytes: oneOf(0, 1_000),
      pick,
    },
    ({ topic, encoding, count, bytes, pick }, model, world) => {
      const texts = Array.from({ length: count }, () => `<<${++model.serial}>>${'x'.repeat(bytes)}`)
      const request: OtlpRequest = requestOf(texts.map(line), {})
      const body = encode(request, encoding)
      const prefix = shortHash(body)
      const drafts = texts.map((text, index) => ({
        ...{ topic, id: `${prefix}-${index}`, isCloudEvent: false },
        payload: JSON.stringify({ body: text, attributes: {}, resource: {} }),
      }))
      const made = { topic, route: '/v1/logs?', type: MEDIA_TYPES[encoding], body, drafts }
      exportsOf.set(model, [...(exportsOf.get(model) ?? []), made])
      return send(made, pick, model, world)
    },
    ({ count }, model) => hasRoom(null, model) && model.serial + count <= EVENTS_MAX,
  ),

  exportAgain: kind(
    { pick },
    ({ pick }, model, world) => send(picked(exportsOf.get(model)!, pick), pick, model, world),
    ({ pick }, model) =>
      hasRoom(null, model) &&
      exportsOf.has(model) &&
      isRemembered(model, picked(exportsOf.get(model)!, pick)),
  ),
}
