// POST /hooks/NAME: takes one delivery through the write path, and responds before the sender gives up.

import type { Context } from 'hono'
import { type Hook, sendersOf, splits } from '../../../client/contract/files/hooks-file.ts'
import { SekaliError } from '../../../client/errors.ts'
import { RequestMemory } from '../../front/admission/memory.ts'
import type { Node } from '../../front/api.ts'
import { responseOf } from '../../front/http/answer.ts'
import { codingOf } from '../../front/http/codings.ts'
import type { Env } from '../../front/http/env.ts'
import { problem } from '../../front/http/problems.ts'
import { Deadline } from '../../front/ingest/deadline.ts'
import { type Ingested, type Intake, ingest } from '../../front/ingest/ingest.ts'
import { idAt } from '../../front/ingest/published.ts'
import { renamed } from '../../front/ingest/renamed.ts'
import { CONFLICT } from '../../machine/formats/results.ts'
import type { Deliveries } from './deliveries.ts'
import { type Handshake, handshakeOfGet } from './handshake.ts'
import { headOf } from './head.ts'
import { DELIVERY_READER, type Delivery, fitting } from './read-delivery.ts'
import { Unpacking } from './unpacking.ts'
import { Uploads } from './uploads.ts'

const PATIENCE_MS_DEFAULT = 5_000
/** The rest of a sender's patience is for the network. */
const SHARE_OF_PATIENCE = 0.8
/** After a slow upload, the sender may be gone, but its delivery is still worth storing. */
const COMMIT_MS_MIN = 500
const PLAIN_TEXT = { 'content-type': 'text/plain; charset=utf-8' }

export class Receiver {
  readonly #node: Node
  readonly #deliveries: Deliveries
  readonly #uploads: Uploads
  readonly #unpacking: Unpacking

  constructor(node: Node, deliveries: Deliveries) {
    this.#node = node
    this.#deliveries = deliveries
    this.#uploads = new Uploads(node)
    this.#unpacking = new Unpacking(node.reading)
  }

  async receive(c: Context<Env>): Promise<Response> {
    const hook = this.#node.hooks().get(c.req.param('name')!)
    if (hook === undefined)
      throw new SekaliError('not_found', 'HOOKS_FILE has no hook of this name')
    const held = new RequestMemory(this.#uploads)
    try {
      return await this.#store(hook, c.env, held)
    } catch (error) {
      if (!(error instanceof SekaliError) || error.status !== 429) throw error
      // Senders take a 4xx for the receiver's verdict. The alerts on the cause must still see it.
      this.#node.requests.problem(error.code)
      throw new SekaliError('unavailable', error.message, error.facts)
    } finally {
      held.giveBack()
    }
  }

  /** GET /hooks/NAME, which only a handshake uses. */
  greet(c: Context<Env>): Response {
    const hook = this.#node.hooks().get(c.req.param('name')!)
    const handshake = hook && handshakeOfGet(hook, headOf(c.env.incoming))
    if (handshake) return this.#reply(hook, handshake)
    const allow = 'POST, OPTIONS'
    return problem(c, new SekaliError('method_not_allowed', `this path takes ${allow}`), { allow })
  }

  #reply(hook: Hook, { reply }: Handshake): Response {
    this.#deliveries.count(hook.name, 'handshake')
    // The caller chooses the text, and on the client port it has the origin of the node's pages.
    const headers = { 'x-content-type-options': 'nosniff', 'cache-control': 'no-store' }
    if (typeof reply !== 'string') return responseOf({ body: JSON.stringify(reply), headers })
    return responseOf({ body: reply, headers: { ...headers, ...PLAIN_TEXT } })
  }

  async #store(hook: Hook, env: Env['Bindings'], held: RequestMemory): Promise<Response> {
    const node = this.#node
    const patienceMs = sendersOf(hook)[0]!.timeout_ms ?? PATIENCE_MS_DEFAULT
    const waitMs = Math.min(SHARE_OF_PATIENCE * patienceMs, node.publishDeadlineMs)
    const impatientMs = node.monotonicMs() + waitMs
    const untilMs = () => Math.max(impatientMs, node.monotonicMs() + COMMIT_MS_MIN)
    const commit = (read: Intake['read']) => {
      const deadline = new Deadline(node, untilMs)
      // The signature stands for the right to publish: only the hook's own topics can result.
      return deadline.guard(ingest(node, node.access.everybody, { read, deadline }))
    }
    let read!: Delivery | Handshake
    let [ingested] = await commit(async () => {
      read = await this.#read(hook, env, held)
      return 'reply' in read ? [] : [read]
    })
    if ('reply' in read) return this.#reply(hook, read)
    const { asImported, sender, onConflict } = read
    if (asImported && ingested!.outcome.flags[0] === CONFLICT)
      [ingested] = await commit(async () => [asImported])
    if (onConflict[0] === 'store' && ingested!.outcome.flags[0] === CONFLICT) {
      const own = renamed(read, (id, fingerprint) => fitting(`${id}~${fingerprint}`))
      ;[ingested] = await commit(async () => [own])
    }

    const result = this.#report(hook, read, ingested!)
    if (read.isAnonymous && sender.reply_without_id !== undefined)
      return responseOf({ body: sender.reply_without_id, headers: PLAIN_TEXT })
    if (sender.reply_xml === undefined) return responseOf({ body: JSON.stringify(result) })
    return responseOf({ body: sender.reply_xml, headers: { 'content-type': 'text/xml' } })
  }

  /** Counts the delivery by the worst outcome of its events. */
  #report(hook: Hook, delivery: Delivery, ingested: Ingested): object {
    const { sender, onConflict, placeWithoutId } = delivery
    const { batch } = ingested
    const { accepted, count, flags } = ingested.outcome
    const outcome = accepted > 0 || count === 0 ? 'accepted' : 'duplicate'
    const lost = flags.findIndex(
      (flag, place) => flag === CONFLICT && onConflict[place] !== 'ignore',
    )
    if (lost !== -1) this.#deliveries.warn(hook.name, 'conflict', { ...idAt(batch, lost) })
    else if (placeWithoutId !== null)
      this.#deliveries.warn(hook.name, 'no_id', { ...idAt(batch, placeWithoutId) })
    else this.#deliveries.count(hook.name, outcome)
    // Without `position` and `conflict`, as for any client that may not read the topic.
    if (sender.split === undefined) return { ...idAt(batch, 0), outcome }
    return { outcome, accepted, duplicates: count - accepted }
  }

  async #read(
    hook: Hook,
    env: Env['Bindings'],
    held: RequestMemory,
  ): Promise<Delivery | Handshake> {
    const { limits, reading, wallMs } = this.#node
    const head = headOf(env.incoming)
    const unpackedBytesMax = this.#uploads.bodyBytesMax
    const options = { ...head, hook, limits, receivedAtMs: wallMs(), unpackedBytesMax }
    const sent = await this.#uploads.read(env, held)
    const sentBytes = sent.length
    let read: Delivery | Handshake
    if (codingOf(head.headers['content-encoding'] as string | undefined))
      read = await this.#unpacking.read(sent, options)
    // A few kilobytes can split into thousands of events.
    else if (splits(hook)) read = await reading.readElsewhere(DELIVERY_READER, sent, options)
    else return reading.read(DELIVERY_READER, sent, options)
    // The events take the place of the body.
    if ('bytes' in read) held.take(Math.max(0, read.bytes.length - sentBytes))
    return read
  }
}
