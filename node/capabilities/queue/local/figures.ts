// The counts and ages of a consumer group. Its messages are in memory. The events that are not messages yet are
// counted in the store, topic by topic, so a group over many topics reuses that count for a while.

import type { Group as Described, GroupSettings } from '../../../../client/contract/api/queue.ts'
import type { Node } from '../../../front/api.ts'
import type { GroupRecord, State } from '../replicated/bundle.ts'
import type { Bundles } from '../replicated/bundles.ts'
import type { Group } from '../replicated/group.ts'
import { isBefore, type Message } from '../replicated/message.ts'
import type { Backlog } from './backlog.ts'
import type { DeferredCount, DeferredCounts } from './deferred-counts.ts'
import type { Stalls } from './stalls.ts'

/** A group over more topics is not counted for each request. */
const TOPICS_COUNTED_AT_ONCE_MAX = 500
/** From this age on, a request begins the next count in the background. */
const RECOUNT_MS = 40_000
const COUNT_AGE_MS_MAX = 60_000

export type GroupFigures = Omit<Described, keyof GroupSettings>

interface Parts extends Pick<Node, 'backend' | 'wallMs' | 'monotonicMs'> {
  readonly backlog: Pick<Backlog, 'count' | 'costOf' | 'oldestMs'>
  readonly deferred: Pick<DeferredCounts, 'of'>
  readonly bundles: Pick<Bundles, 'get'>
  readonly stalls: Pick<Stalls, 'isStalled'>
}

/** The events beyond the cursors of `record`. */
interface Ahead extends DeferredCount {
  readonly record: GroupRecord
  readonly unread: number
  readonly unreadSinceMs: number | null
  /** By the monotonic clock. */
  readonly atMs: number
}

interface Kept {
  last?: Ahead
  next?: Promise<Ahead> | undefined
}

/** Among some messages: the first that waits since its event came, and the earliest time that another has noted. */
interface Oldest {
  first?: Message
  sinceMs: number
}

export class Figures {
  readonly #parts: Parts
  readonly #kept = new WeakMap<Group, Kept>()

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** Once `impatience` resolves, it makes do with the last count of a group over many topics, or with none. */
  async of(group: Group, impatience?: Promise<unknown>): Promise<GroupFigures> {
    const { backlog, monotonicMs, wallMs } = this.#parts
    if ((await backlog.costOf(group.record)) <= TOPICS_COUNTED_AT_ONCE_MAX)
      return this.#figuresOf(group, this.#count(group))
    const ahead = await this.#recentCount(group, impatience)
    const counted_at = ahead ? new Date(wallMs() - monotonicMs() + ahead.atMs).toISOString() : null
    return { ...(await this.#figuresOf(group, ahead ?? nothingAhead(group))), counted_at }
  }

  promptly(group: Group): Promise<GroupFigures> {
    return this.of(group, Promise.resolve())
  }

  async #recentCount(group: Group, impatience?: Promise<unknown>): Promise<Ahead | undefined> {
    const kept = this.#kept.get(group) ?? {}
    this.#kept.set(group, kept)
    const ageMs = this.#parts.monotonicMs() - (kept.last?.atMs ?? Number.NEGATIVE_INFINITY)
    if (ageMs < RECOUNT_MS) return kept.last
    kept.next ??= this.#recount(group, kept)
    kept.next.catch(() => {}) // The next request tries again, and one that has to wait gets the error.
    if (ageMs >= COUNT_AGE_MS_MAX) await Promise.race([kept.next, impatience ?? kept.next])
    return kept.last
  }

  async #recount(group: Group, kept: Kept): Promise<Ahead> {
    try {
      kept.last = await this.#count(group)
      return kept.last
    } finally {
      kept.next = undefined
    }
  }

  async #count(group: Group): Promise<Ahead> {
    const { backlog, deferred, monotonicMs } = this.#parts
    const atMs = monotonicMs()
    const { record } = group
    const discarded = group.marks.plainAfter(record.frontier)
    const [plain, later] = await Promise.all([backlog.count(record, discarded), deferred.of(group)])
    const { base, stocked = 0 } = record
    const skipped = base === undefined ? 0 : Math.max(0, plain.passed - base - stocked)
    return {
      ...later,
      forgotten: later.forgotten + skipped,
      record,
      unread: plain.unread,
      unreadSinceMs: plain.unread > 0 ? await backlog.oldestMs(record, undefined) : null,
      atMs,
    }
  }

  async #figuresOf(group: Group, counted: Ahead | Promise<Ahead>): Promise<GroupFigures> {
    // All of this is read before the first `await`, so that no message counts in two states.
    const { record, deadCount: dead } = group
    const { held, back, later: retrying } = group.counts
    const waiting = group.count('waiting')
    const { bundles } = this.#parts
    // A snapshot may have replaced the group and its bundles since the request began.
    const backSince = ({ state, bundle, backAtMs }: Message): number | undefined =>
      state === 'back' ? (backAtMs ?? bundles.get(bundle)?.releasedAtMs) : undefined
    const oldestWaiting = oldestIn(group, ['waiting', 'back'], backSince)
    const oldestBegun = oldestIn(group, ['held', 'later', 'back'])
    const ahead = movedTo(record, await counted)
    const waitingSince = [
      ...(await this.#timesOf(oldestWaiting, record)),
      ahead.unreadSinceMs,
      ahead.dueSinceMs,
    ]
    const begunSince = await this.#timesOf(oldestBegun, record)
    const { stocked = 0, released = 0, dropped = 0 } = record
    const figures = {
      scheduled: ahead.scheduled,
      waiting: waiting + back + ahead.unread + ahead.due,
      held,
      retrying,
      dead,
      forgotten: dropped + ahead.forgotten,
      oldest_seconds: this.#secondsSince(waitingSince),
      oldest_unfinished_seconds: this.#secondsSince([...waitingSince, ...begunSince]),
      done: Math.max(0, stocked + released - dropped - waiting - back - held - retrying - dead),
      discarded: record.discarded ?? 0,
    }
    return this.#parts.stalls.isStalled(group, figures) ? { ...figures, stalled: true } : figures
  }

  /** By this node's time of day. */
  async #timesOf({ first, sinceMs }: Oldest, record: GroupRecord): Promise<(number | null)[]> {
    const { backlog, backend, wallMs } = this.#parts
    const noted = Number.isFinite(sinceMs) ? sinceMs - backend.sharedMs() + wallMs() : null
    return [noted, first ? await backlog.oldestMs(record, first.position) : null]
  }

  #secondsSince(times: readonly (number | null)[]): number | null {
    const known = times.filter((ms) => ms !== null)
    return known.length === 0
      ? null
      : Math.max(0, this.#parts.wallMs() - Math.min(...known)) / 1_000
  }
}

function oldestIn(
  group: Group,
  states: readonly State[],
  timeOf?: (message: Message) => number | undefined,
): Oldest {
  const oldest: Oldest = { sinceMs: Number.POSITIVE_INFINITY }
  if (states.every((state) => group.counts[state] === 0)) return oldest
  for (const message of group.messages.values()) {
    if (!states.includes(message.state)) continue
    const sinceMs = timeOf?.(message) ?? message.tag?.sinceMs
    if (sinceMs !== undefined) oldest.sinceMs = Math.min(oldest.sinceMs, sinceMs)
    // A replay from before log format 9 has no time, and its event can be of any age.
    else if (!message.tag?.replay && (!oldest.first || isBefore(message, oldest.first)))
      oldest.first = message
  }
  return oldest
}

/** Without the events that have become messages since the count. The time of the first one is then unknown. */
function movedTo(record: GroupRecord, ahead: Ahead): Ahead {
  const stocked = (record.stocked ?? 0) - (ahead.record.stocked ?? 0)
  const released = (record.released ?? 0) - (ahead.record.released ?? 0)
  return {
    ...ahead,
    unread: Math.max(0, ahead.unread - stocked),
    unreadSinceMs: stocked > 0 ? null : ahead.unreadSinceMs,
    due: Math.max(0, ahead.due - released),
    dueSinceMs: released > 0 ? null : ahead.dueSinceMs,
    scheduled: Math.max(0, ahead.scheduled - Math.max(0, released - ahead.due)),
  }
}

function nothingAhead({ record }: Group): Ahead {
  return {
    record,
    unread: 0,
    unreadSinceMs: null,
    scheduled: 0,
    due: 0,
    dueSinceMs: null,
    forgotten: 0,
    atMs: 0,
  }
}
