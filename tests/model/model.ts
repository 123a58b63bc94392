// What a user may see, according to the docs. Arrays and maps only: nothing here knows the product.

import { jsonOf } from './json.ts'

export const TOPICS = ['a', 'a.x', 'a.y', 'b.x', 'b.y'] as const
/** The topic of the results of workers. */
export const RESULTS = 'out'
export const PLACES: Readonly<Record<string, number>> = { a: 0, b: 1, [RESULTS]: 1 }
/** The names of groups, by their patterns. None matches the results. */
export const GROUPS: Readonly<Record<string, string>> = {
  'a.**': 'one',
  '*.x': 'two',
  'b.y': 'three',
}
/** The most that an event takes beside its payload: names, a timestamp and a header. */
const OVERHEAD_BYTES_MAX = 120

/** A promise of the docs does not hold. Failures are grouped by `check`. */
export class Violation extends Error {
  readonly check: string

  constructor(check: string, detail: string) {
    super(`${check}: ${detail}`)
    this.check = check
  }
}

export function must(holds: unknown, check: string, detail: unknown): asserts holds {
  if (!holds) throw new Violation(check, typeof detail === 'string' ? detail : jsonOf(detail))
}

/** Each payload has `<<serial>>`, by which its content is found in responses and in raw files. */
export const serialIn = (payload: string): number => Number(/<<(\d+)>>/.exec(payload)?.[1] ?? 0)

export function matches(pattern: string, topic: string): boolean {
  const [wanted, levels] = [pattern.split('.'), topic.split('.')]
  const isOpen = wanted.at(-1) === '**'
  if (isOpen) wanted.pop()
  const fits = isOpen ? levels.length >= wanted.length : levels.length === wanted.length
  return fits && wanted.every((level, place) => level === '*' || level === levels[place])
}

/** `doomed`: a rule was allowed to take it, and no read has missed it yet. */
type Fate = 'kept' | 'doomed' | 'gone'

export interface Draft {
  readonly topic: string
  readonly id: string
  readonly isCloudEvent: boolean
  /** As JSON. */
  readonly payload: string
  /** The published text, if JSON.stringify would write it in another way. */
  readonly written?: string
  readonly source?: string
  readonly timestamp?: string
  readonly dueDay?: number
}

export interface Event extends Draft {
  readonly serial: number
  readonly position: number
  /** The position of the first event that was published with it. */
  readonly batch: number
  readonly day: number
  /** A clock that is ahead stamps events late, which also delays those after them. */
  readonly stampedBy: number
  content: Fate
  identity: Fate
  /** Readers are not told of such a loss. */
  isErasedById: boolean
  /** It has exceeded a limit of these kinds, and goes as soon as no group needs it. */
  isOld?: boolean
  isExcess?: boolean
}

export interface Limits {
  readonly days?: number | undefined
  readonly bytes?: number | undefined
  readonly idDays?: number | undefined
  readonly alsoUnfinished?: boolean | undefined
}

export interface Rule extends Limits {
  readonly except: readonly string[]
  readonly isPaused: boolean
}

/** What a handler does with a message. It `stumbles` at the first delivery only. */
export type Mood = 'answers' | 'silent' | 'stumbles' | 'throws' | 'garbles' | 'kills'

/** Between two steps, no message is held or retrying. */
export const JOB_STATES = ['scheduled', 'waiting', 'dead', 'done'] as const
export type JobState = (typeof JOB_STATES)[number]

export interface Group {
  /** By position. */
  readonly ended: Map<number, 'done' | 'dead'>
  /** The positions of the messages that were gone before the group began. */
  readonly goneBefore: Set<number>
  /** The positions that no longer wait for their time. */
  readonly early: Set<number>
  /** The last one of each position. */
  readonly replays: Map<number, { name: string; newResults: boolean }>
  paused: boolean
  perSecond: number | null
}

/** What a backup saves of a shard. Rules and groups are by their patterns. */
interface State {
  readonly events: Event[]
  readonly rules: Map<string, Rule>
  readonly groups: Map<string, Group>
}

export interface Backup {
  readonly name: string
  readonly state: State
}

/** What is wrong with one node of a shard. */
export interface Trouble {
  readonly kind: 'down' | 'low disk' | 'clock ahead' | 'clock behind'
  readonly node: number
}

export const SKEW_DAYS = 40

const covers = (pattern: string, rule: Rule, { topic }: Pick<Event, 'topic'>): boolean =>
  matches(pattern, topic) && !rule.except.some((exception) => matches(exception, topic))
/** For each two patterns of the steps that differ, one of these topics matches only one. */
const WITNESSES = [...TOPICS, 'a.z', 'a.x.z', 'b.z', 'c', 'c.x'].map((topic) => ({ topic }))

/** True if a change from `before` to `after` leaves a limit without effect that had one, or had another value. */
export function voidsLimit(before: ReadonlyMap<string, Rule>, after: typeof before): boolean {
  const voidPairs = (rules: typeof before): string[] =>
    [...rules].flatMap(([wide, strict]) =>
      [...rules]
        .filter(([own, lax]) =>
          WITNESSES.every((one) => !covers(own, lax, one) || covers(wide, strict, one)),
        )
        .flatMap(([own, lax]) =>
          (['days', 'bytes', 'idDays'] as const)
            .filter((name) => (strict[name] ?? Infinity) < (lax[name] ?? 0))
            .map((name) => `${wide} ${own} ${name} ${strict[name]} ${lax[name]}`),
        ),
    )
  return !new Set(voidPairs(after)).isSubsetOf(new Set(voidPairs(before)))
}

const bytesOf = (events: readonly Event[], overhead: number): number =>
  events.reduce((sum, { payload, written = payload }) => sum + written.length + overhead, 0)
const nameOf = ({ topic, id, isCloudEvent }: Draft): string => `${isCloudEvent ? '' : topic} ${id}`
export const described = ({ topic, id, position }: Event): string => `${topic} ${id} at ${position}`

export class Shard {
  state: State = { events: [], rules: new Map(), groups: new Map() }
  /** Those of the present folder, the oldest first. */
  backups: Backup[] = []
  /** The events that restores have lost, and that their senders have not sent again. */
  lost: Event[] = []
  trouble: Trouble | null = null
  /** The ids of the nodes, the oldest first. */
  members: string[] = []
  /** As last seen: the docs say how many vote, but not which. */
  voters: string[] = []
  /** Then two members are two voters. */
  hadTwoVoters = false
  removed: string[] = []
  /** Only this node's clock is ever wrong. Two nodes in turn could be a majority of wrong votes. */
  oddNode: string | null = null
  day = 0
  #founders = 0

  constructor(size: number) {
    this.#found(size)
  }

  get size(): number {
    return this.members.length
  }

  /** After a restore, these are ids that the old cluster may have removed. */
  get nextId(): string {
    return `n${this.size + this.removed.length}`
  }

  /** False until a node is added or removed, and so in releases that cannot. */
  get hasChangedMembers(): boolean {
    return this.size + this.removed.length !== this.#founders || this.removed.length > 0
  }

  /** The places of the nodes without which a majority is left, once all have caught up. */
  get spare(): number[] {
    const { members, voters, size } = this
    return [...members.keys()].filter((place) => size > 2 || !voters.includes(members[place]!))
  }

  /** The leader promotes only learners that have caught up. */
  get hasAbsentee(): boolean {
    return this.trouble?.kind === 'down' || this.trouble?.kind === 'low disk'
  }

  remove(place: number): void {
    const { trouble } = this
    const id = this.members.splice(place, 1)[0]!
    this.removed.push(id)
    if (this.oddNode === id) this.oddNode = null
    if (trouble === null || trouble.node < place) return
    this.trouble = trouble.node === place ? null : { ...trouble, node: trouble.node - 1 }
  }

  #found(size: number): void {
    this.members = Array.from({ length: size }, (_, place) => `n${place}`)
    this.#founders = size
    Object.assign(this, { voters: [...this.members], removed: [], oddNode: null })
    this.hadTwoVoters = this.members.length > 1
  }

  get isFull(): boolean {
    return this.size === 1 && this.trouble?.kind === 'low disk'
  }

  matching(pattern: string): Event[] {
    return this.state.events.filter(({ topic }) => matches(pattern, topic))
  }

  readable(pattern: string): Event[] {
    return this.matching(pattern).filter(({ content }) => content !== 'gone')
  }

  /** Takes the outcomes of one publish. After a lost response, an event is a duplicate of itself. */
  published(
    results: readonly (Draft & { outcome: string; position: number })[],
    mayRepeat: boolean,
  ): void {
    const { events } = this.state
    const owners = new Map(events.map((event) => [nameOf(event), event]))
    const batch = events.length + 1
    const stamp = this.day + (this.trouble?.kind === 'clock ahead' ? SKEW_DAYS : 0)
    for (const { outcome, position, ...draft } of results) {
      const owner = owners.get(nameOf(draft))
      const detail = `${draft.topic} ${draft.id} is ${outcome} at ${position}`
      if (owner?.position === position) {
        must(outcome === 'duplicate' && owner.identity !== 'gone', 'an expired id is free', detail)
        continue
      }
      must(owner?.identity !== 'kept', 'an id is stored once', detail)
      must(position === events.length + 1, 'a new event gets the next position', detail)
      must(outcome === 'accepted' || mayRepeat, 'a new event is accepted', detail)
      if (owner) owner.content = owner.identity = 'gone'
      const stampedBy = Math.max(stamp, events.at(-1)?.stampedBy ?? 0)
      const times = { batch, day: this.day, stampedBy }
      const fates = { content: 'kept', identity: 'kept', isErasedById: false } as const
      events.push({ ...draft, serial: serialIn(draft.payload), position, ...times, ...fates })
      owners.set(nameOf(draft), events.at(-1)!)
    }
  }

  /** The events that own their ids. */
  owners(): Event[] {
    return [...new Map(this.state.events.map((event) => [nameOf(event), event])).values()]
  }

  forget(events: readonly Event[], isById: boolean): void {
    for (const event of events) {
      event.isErasedById ||= isById
      event.content = 'gone'
    }
  }

  /** The rule after a change, or null if it must be refused. An `undefined` limit is removed. */
  changed(
    pattern: string,
    limits: Limits,
    except: readonly string[] = [],
    rules: ReadonlyMap<string, Rule> = this.state.rules,
  ): Rule | null {
    const before = rules.get(pattern)
    const exceptions = [...new Set([...(before?.except ?? []), ...except])].sort()
    const rule = { ...before, ...limits, except: exceptions, isPaused: false }
    const hasLimit = rule.days !== undefined || rule.bytes !== undefined
    if (!hasLimit || (rule.idDays ?? Infinity) < (rule.days ?? 0)) return null
    return voidsLimit(rules, new Map(rules).set(pattern, rule)) ? null : rule
  }

  /** What the event is to the groups of its topic. One that has yet to run it counts most. */
  #needOf(event: Event): 'unfinished' | 'dead' | null {
    const patterns = [...this.state.groups.keys()].filter((own) => matches(own, event.topic))
    const states = patterns.map((pattern) => this.stateOf(pattern, event))
    if (states.includes('waiting') || states.includes('scheduled')) return 'unfinished'
    return states.includes('dead') ? 'dead' : null
  }

  /** Says whether an event is not behind a job in one of these states, of a group that has its topic. */
  #beforeJobs(rule: Rule, states: readonly JobState[]): (event: Event) => boolean {
    const firsts = [...this.state.groups.keys()].map((pattern) => {
      const isNeeded = (event: Event) => states.includes(this.stateOf(pattern, event))
      return { pattern, first: this.readable(pattern).find(isNeeded)?.position ?? Infinity }
    })
    return ({ topic, position }) =>
      rule.alsoUnfinished ||
      firsts.every(({ pattern, first }) => position < first || !matches(pattern, topic))
  }

  /** Marks what the rules may take now. Call it after each change. */
  doom(): void {
    for (const { rule, events } of this.#inForce()) {
      const newer = events.filter(({ content }) => content !== 'gone')
      let bytes = bytesOf(newer, OVERHEAD_BYTES_MAX)
      let lastBatch = 0
      for (const event of newer) {
        // A batch goes as a whole.
        if (bytes > (rule.bytes ?? Infinity)) lastBatch = event.batch
        bytes -= bytesOf([event], OVERHEAD_BYTES_MAX)
        event.isOld ||= this.day - event.day >= (rule.days ?? Infinity)
        event.isExcess ||= event.batch === lastBatch
        const need = rule.alsoUnfinished ? null : this.#needOf(event)
        if ((event.isOld && need !== 'unfinished') || (event.isExcess && need === null))
          event.content = 'doomed'
      }
    }
    // An id goes with its event, whichever rule takes that.
    for (const { rule, events } of this.#inForce()) {
      for (const event of events) {
        const isOld = this.day - event.day >= (rule.idDays ?? Infinity)
        if (isOld && event.content !== 'kept' && event.identity === 'kept')
          event.identity = 'doomed'
      }
    }
  }

  /** What a rule has still to forget, or null. */
  overdue(): string | null {
    for (const { pattern, rule, events } of this.#inForce()) {
      const left = events.filter(({ content }) => content !== 'gone')
      const isOver = (event: Event, days = Infinity) => this.day - event.stampedBy > days
      const mayAge = this.#beforeJobs(rule, ['waiting', 'scheduled'])
      const old = left.filter(mayAge).find((event) => isOver(event, rule.days))
      if (old) return `${pattern} keeps ${described(old)}`
      const bytes = bytesOf(
        left.filter(this.#beforeJobs(rule, ['waiting', 'scheduled', 'dead'])),
        0,
      )
      if (bytes > (rule.bytes ?? Infinity)) return `${pattern} keeps ${bytes} bytes`
      const isDue = (event: Event) => isOver(event, rule.days) && isOver(event, rule.idDays)
      const id = events.filter(mayAge).find((event) => event.identity !== 'gone' && isDue(event))
      if (id) return `${pattern} keeps the id of ${described(id)}`
    }
    return null
  }

  /** The least and the most that `kept_bytes` of a rule can be. */
  keptBytes(pattern: string): [number, number] {
    const rule = this.state.rules.get(pattern)!
    const kept = this.readable(pattern).filter((event) => covers(pattern, rule, event))
    return [
      bytesOf(
        kept.filter(({ content }) => content === 'kept'),
        0,
      ),
      bytesOf(kept, OVERHEAD_BYTES_MAX),
    ]
  }

  /** Takes what a linearizable read of a pattern has returned for the positions in (after, upTo]. */
  saw(
    read: readonly (Omit<Draft, 'isCloudEvent'> & { position: number })[],
    pattern = '**',
    after = 0,
    upTo = Infinity,
  ): void {
    const wanted = this.matching(pattern).filter(
      ({ position }) => position > after && position <= upTo,
    )
    let next = 0
    for (const event of wanted) {
      const { position, topic, id, payload } = read[next] ?? {}
      if (position === event.position) {
        next += 1
        const isSame = topic === event.topic && id === event.id && payload === event.payload
        must(isSame, 'an event stays as it was published', described(event))
        must(event.content !== 'gone', 'a forgotten event is unreadable', described(event))
        if (event.content === 'doomed' && this.#isSpared(event))
          event.content = event.identity = 'kept'
      } else {
        must(event.content !== 'kept', 'an acknowledged event is readable', described(event))
        event.content = 'gone'
      }
    }
    must(next === read.length, 'a read has only what was asked for, in order', read[next])
  }

  /** A replay, a redrive or a new group has come before the rule. */
  #isSpared(event: Event): boolean {
    const isRuthless = ([pattern, rule]: [string, Rule]) =>
      rule.alsoUnfinished && covers(pattern, rule, event)
    return ![...this.state.rules].some(isRuthless) && this.#needOf(event) === 'unfinished'
  }

  /** Takes the position that the cluster has for the id of an event. */
  sawId(event: Event, position: number | null): void {
    const isAllowed =
      position === null
        ? event.identity !== 'kept'
        : position === event.position && event.identity !== 'gone'
    must(
      isAllowed,
      'an id is known until it expires',
      `${described(event)} has position ${position}`,
    )
    if (position === null) event.identity = event.content = 'gone'
  }

  group(pattern: string): Group {
    const gone = this.matching(pattern).filter(({ content }) => content !== 'kept')
    const fresh = {
      ended: new Map(),
      goneBefore: new Set(gone.map(({ position }) => position)),
      early: new Set<number>(),
      replays: new Map(),
      paused: false,
      perSecond: null,
    }
    if (!this.state.groups.has(pattern)) this.state.groups.set(pattern, fresh)
    return this.state.groups.get(pattern)!
  }

  stateOf(pattern: string, { position, dueDay = 0 }: Event): JobState {
    const group = this.state.groups.get(pattern)
    const isDue = dueDay <= this.day || group?.early.has(position)
    return group?.ended.get(position) ?? (isDue ? 'waiting' : 'scheduled')
  }

  inState(pattern: string, state: JobState): Event[] {
    return this.readable(pattern).filter((event) => this.stateOf(pattern, event) === state)
  }

  waiting(pattern: string): Event[] {
    return this.inState(pattern, 'waiting')
  }

  /** By the strictest age rule. */
  daysKept(topic: string): number {
    const own = this.#inForce().filter(({ pattern, rule }) => covers(pattern, rule, { topic }))
    return Math.min(...own.map(({ rule }) => rule.days ?? Infinity))
  }

  /** The least and the most that each figure of a group can be. */
  figures(
    pattern: string,
  ): Record<'scheduled' | 'waiting' | 'dead' | 'forgotten', [number, number]> {
    const { ended, goneBefore } = this.group(pattern)
    const open = this.matching(pattern).filter(({ position }) => ended.get(position) !== 'done')
    const lost = open.filter(({ content }) => content === 'gone')
    const waiting = this.waiting(pattern).length
    const dead = this.inState(pattern, 'dead').length
    const scheduled = this.inState(pattern, 'scheduled').length
    // Far ahead of a group, an event that was erased by its id still counts as waiting.
    const unnoticed =
      this.state.events.length > 2_000 ? lost.filter((event) => event.isErasedById).length : 0
    const dropped = lost.filter(({ position }) => !goneBefore.has(position)).length
    return {
      scheduled: [scheduled, scheduled],
      waiting: [waiting, waiting + unnoticed],
      dead: [dead, dead],
      forgotten: [dropped - unnoticed, lost.length],
    }
  }

  saved(name: string): void {
    this.backups.push({ name, state: structuredClone(this.state) })
  }

  /** What the newest backup knows as forgotten stays so, unless the operator asks for it. */
  restore({ state }: Backup, size: number, bringsBack: boolean): void {
    const { events, rules, groups } = structuredClone(state)
    const newest = this.backups.at(-1)!.state.events
    if (bringsBack)
      for (const [pattern, rule] of rules) rules.set(pattern, { ...rule, isPaused: true })
    this.lost.push(...this.state.events.slice(events.length))
    this.state = { events: bringsBack ? events : newest.slice(0, events.length), rules, groups }
    Object.assign(this, { backups: [], trouble: null })
    this.#found(size)
  }

  #inForce(): { pattern: string; rule: Rule; events: Event[] }[] {
    return [...this.state.rules]
      .filter(([, { isPaused }]) => !isPaused)
      .map(([pattern, rule]) => {
        return {
          pattern,
          rule,
          events: this.state.events.filter((event) => covers(pattern, rule, event)),
        }
      })
  }
}

export class Model {
  readonly shards: Shard[]
  /** Of the last payload. No restore takes it back. */
  serial = 0
  /** The key of each message that a worker has had, by serial number. An event that is sent again keeps both. */
  readonly keys = new Map<number, string>()

  constructor(shards: number, size: number) {
    this.shards = Array.from({ length: shards }, () => new Shard(size))
  }

  /** The numbers of the shards that a topic or pattern concerns. */
  homes(pattern: string): number[] {
    const place = PLACES[pattern.split('.')[0]!]
    return place === undefined ? [...this.shards.keys()] : [place % this.shards.length]
  }

  shardsOf(pattern: string): Shard[] {
    return this.homes(pattern).map((number) => this.shards[number]!)
  }

  sawKey(serial: number, key: string): void {
    const isOwn = this.keys.has(serial)
      ? this.keys.get(serial) === key
      : ![...this.keys.values()].includes(key)
    must(isOwn, 'a key names one event for ever', `event ${serial} has the key ${key}`)
    this.keys.set(serial, key)
  }
}
