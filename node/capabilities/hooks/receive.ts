// POST /hooks/NAME: takes one delivery through the write path, and responds before the sender gives up.

import type { Context } from 'hono'
import type { Hook } from '../../../client/contract/files/hooks-file.ts'
import { SekaliError } from '../../../client/errors.ts'
import { RequestMemory } from '../../front/admission/memory.ts'
import type { Node } from '../../front/api.ts'
import { codingOf } from '../../front/http/codings.ts'
import type { Env } from '../../front/http/env.ts'
import { Deadline } from '../../front/ingest/deadline.ts'
import { type Intake, ingest } from '../../front/ingest/ingest.ts'
import { idAt } from '../../front/ingest/published.ts'
import { renamed } from '../../front/ingest/renamed.ts'
import { ACCEPTED, CONFLICT } from '../../machine/formats/results.ts'
import type { Deliveries } from './deliveries.ts'
import { DELIVERY_READER, type Delivery, fitting, type Handshake } from './read-delivery.ts'
import { senderOf } from './senders.ts'
import { Unpacking } from './unpacking.ts'
import { Uploads } from './uploads.ts'

/** The rest of a sender's patience is for the network. */
const SHARE_OF_PATIENCE = 0.8
/** After a slow upload, the sender may be gone, but its delivery is still worth storing. */
const COMMIT_MS_MIN = 500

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
      return c.json(await this.#store(hook, c.env, held))
    } catch (error) {
      if (!(error instanceof SekaliError) || error.status !== 429) throw error
      // Senders take a 4xx for the receiver's verdict. The alerts on the cause must still see it.
      this.#node.requests.problem(error.code)
      throw new SekaliError('unavailable', error.message, error.facts)
    } finally {
      held.giveBack()
    }
  }

  /** Returns the response. */
  async #store(hook: Hook, env: Env['Bindings'], held: RequestMemory): Promise<object> {
    const node = this.#node
    const { patienceMs, sharesIds, rewritesRetries } = senderOf(hook)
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
      return 'challenge' in read ? [] : [read]
    })
    if ('challenge' in read) {
      this.#deliveries.count(hook.name, 'handshake')
      return read
    }
    const { asImported } = read
    if (asImported && ingested!.outcome.flags[0] === CONFLICT)
      [ingested] = await commit(async () => [asImported])
    if (sharesIds && ingested!.outcome.flags[0] === CONFLICT) {
      const own = renamed(read, (id, fingerprint) => fitting(`${id}~${fingerprint}`))
      ;[ingested] = await commit(async () => [own])
    }

    const { topic, event_id } = idAt(ingested!.batch, 0)
    const flag = ingested!.outcome.flags[0]
    const outcome = flag === ACCEPTED ? 'accepted' : 'duplicate'
    if (flag === CONFLICT && !rewritesRetries)
      this.#deliveries.warn(hook.name, 'conflict', { topic, event_id })
    else if (read.lacksId) this.#deliveries.warn(hook.name, 'no_id', { topic, event_id })
    else this.#deliveries.count(hook.name, outcome)
    // Without `position` and `conflict`, as for any client that may not read the topic.
    return { topic, event_id, outcome }
  }

  async #read(
    hook: Hook,
    env: Env['Bindings'],
    held: RequestMemory,
  ): Promise<Delivery | Handshake> {
    const { limits, reading, wallMs } = this.#node
    const { headers } = env.incoming
    const unpackedBytesMax = this.#uploads.bodyBytesMax
    const options = { hook, headers, limits, receivedAtMs: wallMs(), unpackedBytesMax }
    const sent = await this.#uploads.read(env, held)
    if (!codingOf(headers['content-encoding'])) return reading.read(DELIVERY_READER, sent, options)
    const read = await this.#unpacking.read(sent, options)
    if ('bytes' in read) held.take(read.bytes.length)
    return read
  }
}
