// Carries out the requests of clients: they set the rules of retention, or want events to be
// forgotten at once.

import { isDeepStrictEqual } from 'node:util'
import { FORGET_IDS_MAX } from '../../../client/contract/api/retention.ts'
import { SekaliError } from '../../../client/errors.ts'
import type { Guard } from '../../front/http/env.ts'
import { inPart } from '../../front/http/in-part.ts'
import { RecordsService, type ServiceNode } from '../../front/http/records-service.ts'
import { waitForEarlierWrites } from '../../front/http/wait.ts'
import type { ErasedEvent } from '../../machine/erasures/erasure.ts'
import { Scope } from '../../machine/erasures/scope.ts'
import { OneAtATime } from '../../util/one-at-a-time.ts'
import type { ChangeRule, RetentionOp, Terms } from './ops.ts'
import { positionsWithPinned } from './pinned-ids.ts'
import { RetentionMachine } from './retention-machine.ts'
import { type IdToErase, positionsToErase } from './rights.ts'
import { changed, faultOf } from './rules.ts'

/** Log entries contain this name. Do not change it, or nodes cannot read their old entries. */
const RETENTION = 'retention'
const SEEN = Uint8Array.of(1)
/** An op is one log entry, which must fit the lowest FRAME_BYTES_MAX, 256 KiB. */
const ERASURE_BYTES_MAX = 128 * 1024

type Ids = IdToErase[]

interface Gathering {
  readonly ids: Ids
  readonly guard: Guard
  readonly found: Promise<readonly (number | null)[]>
}

interface Changed {
  readonly before: Terms | null
  readonly after: Terms | null
  /** All rules afterwards. */
  readonly all: readonly Terms[]
}

export class RetentionService extends RecordsService<RetentionOp, RetentionMachine> {
  readonly #forgetting = new OneAtATime()
  #gathering: Gathering | null = null

  constructor(node: ServiceNode) {
    super(RETENTION, RetentionMachine, node)
  }

  vote(op: RetentionOp): Promise<unknown> {
    return this.ask(op)
  }

  async set(rules: readonly Terms[], guard: Guard, within?: readonly string[]): Promise<void> {
    await this.ask({ type: 'set', rules, within }, guard)
  }

  async change(change: ChangeRule, guard: Guard): Promise<Changed> {
    return this.#changed(await this.ask(change, guard), change)
  }

  /** What a change would make of the present rules. */
  async foresee(change: ChangeRule): Promise<Changed> {
    await waitForEarlierWrites(this.node.backend, this.deadline())
    const foreseen = this.#changed(this.machine.ruleFor(change.topic), change)
    if (foreseen.after !== null) refuseFault(foreseen.after)
    this.refuseVoidLimit(foreseen.all)
    return foreseen
  }

  /** For a preview. `after`: all rules after the change. */
  refuseVoidLimit(after: readonly Terms[]): void {
    const refusal = this.machine.voidLimitIn(after)
    if (refusal !== null) throw new SekaliError(refusal.code, refusal.detail, refusal.facts)
  }

  #changed(before: Terms | null, change: ChangeRule): Changed {
    const after = changed(before, change)
    const others = this.machine.rules.filter(({ topic }) => topic !== change.topic)
    return { before, after, all: after === null ? others : [...others, after] }
  }

  /**
   * Returns the position of each event, or null if it was never accepted. Requests of one session that
   * arrive while another is under way share their reads and one erasure.
   */
  forgetEvents(ids: Ids, guard: Guard): Promise<readonly (number | null)[]> {
    const mayJoin = ({ ids: others, guard: shared }: Gathering): boolean =>
      others.length + ids.length <= FORGET_IDS_MAX && isDeepStrictEqual(shared, guard)
    if (this.#gathering === null || !mayJoin(this.#gathering)) {
      const all: Ids = []
      const deadlineMs = this.deadline()
      const found = this.#forgetting.run(() => {
        if (this.#gathering?.ids === all) this.#gathering = null
        return this.#forgetNow(all, guard, deadlineMs)
      })
      this.#gathering = { ids: all, guard, found }
    }
    const end = this.#gathering.ids.push(...ids)
    return this.#gathering.found.then((positions) => positions.slice(end - ids.length, end))
  }

  async #forgetNow(
    ids: Ids,
    guard: Guard,
    deadlineMs: number,
  ): Promise<readonly (number | null)[]> {
    const { backend } = this.node
    await waitForEarlierWrites(backend, deadlineMs)
    const found = await positionsWithPinned(backend.events, ids, (others) =>
      positionsToErase(backend.events, others),
    )
    const positions = found.filter((position) => position !== null)
    // A read leaves out what is forgotten already, so a repeated request adds no event to the erasure log.
    const events: ErasedEvent[] = []
    const ascending = [...new Set(positions)].sort((one, other) => one - other)
    await backend.events.at(ascending, (cursor, position) => {
      events.push([position, cursor.size, cursor.text(cursor.topicAt, cursor.eventIdAt)])
      return SEEN
    })
    if (events.length === 0 && ascending.length > 0) await this.hurryRules(guard, ascending[0])
    for (const [place, part] of [...erasuresOf(events)].entries()) {
      await this.ask({ type: 'erase', erasure: { events: part } }, guard).catch((error) => {
        throw place === 0
          ? error
          : inPart(error, 'some of these events are erased, but perhaps not all')
      })
    }
    return found
  }

  /** Forgets all events that the cluster has accepted before this call. Returns the last position. */
  async forgetTopic(topic: string, guard: Guard): Promise<number> {
    const { backend } = this.node
    await waitForEarlierWrites(backend, this.deadline())
    const { lastPosition: to } = backend.standing()
    const from = await backend.events.forgottenTo(new Scope(topic))
    if (from < to) await this.ask({ type: 'erase', erasure: { topic, from, to } }, guard)
    else await this.hurryRules(guard)
    return to
  }

  /**
   * What a rule hides may stay in the files for an hour, although somebody has now asked for it to go. An
   * erasure of nothing makes every member purge it as soon as an erased event.
   */
  async hurryRules(guard: Guard, position = 1): Promise<void> {
    if (Iterator.from(this.machine.cuts.all()).some(([, to]) => to >= position))
      await this.ask({ type: 'erase', erasure: { topic: '**', from: 0, to: 0 } }, guard)
  }
}

/** The topics come from the store, so BODY_BYTES_MAX does not bound their sum. */
function* erasuresOf(events: readonly ErasedEvent[]): Generator<ErasedEvent[]> {
  let part: ErasedEvent[] = []
  let bytes = 0
  for (const event of events) {
    const size = Buffer.byteLength(JSON.stringify(event))
    if (bytes + size > ERASURE_BYTES_MAX) {
      yield part
      part = []
      bytes = 0
    }
    part.push(event)
    bytes += size
  }
  if (part.length > 0) yield part
}

export function refuseFault(rule: Terms): void {
  const fault = faultOf(rule)
  if (fault !== null) throw new SekaliError('invalid_request', fault.detail, { field: fault.field })
}
