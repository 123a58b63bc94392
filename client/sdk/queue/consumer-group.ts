// The calls about one consumer group, in all shards that it spans.

import { droppedBy, mayHaveJobs } from '../../contract/api/group-removal.mjs'
import {
  discardAnswerSchema,
  groupRemovedSchema,
  type Rate,
  redriveAnswerSchema,
  replayAnswerSchema,
  TAKE_MAX,
} from '../../contract/api/queue.ts'
import {
  type MessageState,
  messagesAnswerSchema,
  type ReasonsAnswer,
  reasonsAnswerSchema,
  SOURCES_LIMIT_DEFAULT,
  type SourcesAnswer,
  sourcesAnswerSchema,
} from '../../contract/api/queue-states.ts'
import { SekaliError } from '../../errors.ts'
import { timeText } from '../base/filters.ts'
import { checked, type Rules } from '../base/options.ts'
import { CALL_OPTIONS, type CallOptions, type Connection } from '../call/connection.ts'
import type { Span } from '../call/span.ts'
import { type GroupNames, type GroupSetup, readGroup, setUpGroup } from '../work/set-up.ts'
import { type AtHomes, changeInEach, type Home, inEach, inShard, isMissingGroup } from './homes.ts'
import {
  DISCARD_OPTIONS,
  type DiscardOptions,
  type GroupInfo,
  LIST_OPTIONS,
  type ListOptions,
  type MessageInfo,
  type MessagesPage,
  REDRIVE_OPTIONS,
  REMOVE_OPTIONS,
  REPLAY_OPTIONS,
  type RedriveOptions,
  type RemoveOptions,
  type ReplayOptions,
  SET_UP_OPTIONS,
  type SetUpOptions,
  SOURCES_OPTIONS,
  type SourcesOptions,
  type Steered,
  type WhichMessages,
} from './queue-types.ts'
import { discardSource, sumOfShards } from './sources.ts'
import { checkWhich, type Steering, steer } from './steering.ts'

/** Only setUp() creates the group. Until it exists, the other calls reject with `group_not_found`. */
export class ConsumerGroup {
  readonly #connection: Connection
  readonly #atHomes: AtHomes
  readonly #names: GroupNames

  /** @internal */
  constructor(connection: Connection, atHomes: AtHomes, names: GroupNames) {
    this.#connection = connection
    this.#atHomes = atHomes
    this.#names = names
  }

  /** Creates the group, or changes the settings that you give. */
  async setUp(given: SetUpOptions = {}): Promise<void> {
    const options = checked('setUp()', given, SET_UP_OPTIONS)
    const settings = given.rate === null ? { ...options, rate: null } : options
    const span = this.#connection.span(options)
    await this.#atHomes(this.#names.topic, span, (homes) => {
      if (homes.length > 1 && typeof options.start === 'number' && options.start > 0)
        throw new RangeError('start is a position of one shard, so use sekali.shards[number].queue')
      return changeInEach(homes, ({ connection }) =>
        setUpGroup(connection, this.#names, settings, span),
      )
    })
  }

  /** Its settings and counts: one item for each shard that has the group. */
  info(options: CallOptions = {}): Promise<GroupInfo[]> {
    return this.#inEach('info()', options, async (home, span) =>
      inShard(await readGroup(home.connection, this.#names, span), home),
    )
  }

  /** Workers finish what they have, and get nothing more until resume(). */
  pause(options: CallOptions = {}): Promise<void> {
    return this.#change('pause()', { paused: true }, options)
  }

  resume(options: CallOptions = {}): Promise<void> {
    return this.#change('resume()', { paused: false }, options)
  }

  /** At most `count` deliveries in any span of `seconds`, in each shard. Null removes the limit. */
  async setRate(rate: Rate | null, options: CallOptions = {}): Promise<void> {
    if (rate === undefined) throw new TypeError('setRate() needs a rate, or null')
    checked('setRate()', { rate }, SET_UP_OPTIONS)
    return this.#change('setRate()', { rate }, options)
  }

  /**
   * Removes the group, and returns its last info(). Without `force`, a group with unfinished jobs
   * stays, and `invalid_request` says what its removal would drop.
   */
  async remove(given: RemoveOptions = {}): Promise<GroupInfo[]> {
    const options = checked('remove()', given, REMOVE_OPTIONS)
    const span = this.#connection.span(options)
    const { topic, group } = this.#names
    return this.#atHomes(topic, span, async (homes) => {
      const read = async (home: Home) =>
        inShard(await readGroup(home.connection, this.#names, span), home)
      const infos = await inEach(homes, read, 'nothing was removed')
      if (!options.force && mayHaveJobs(infos)) {
        const detail = `removing the group ${group} of ${topic} drops ${droppedBy(infos)}; to remove it all the same, give force: true`
        throw new SekaliError('invalid_request', detail, { field: 'force' })
      }
      await changeInEach(
        homes.filter((home) => infos.some(({ shard }) => shard === home.shard)),
        ({ connection }) =>
          connection.ask('DELETE /queue/groups', groupRemovedSchema, {
            query: { topic, group },
            span,
          }),
      )
      return infos
    })
  }

  /** Cancels scheduled, waiting, retrying or dead messages. Without `state`, to name a held one gives `invalid_request`. */
  async discard(which: DiscardOptions): Promise<Steered> {
    const counted = discardAnswerSchema.transform(({ discarded }) => ({ count: discarded.length }))
    const steering = {
      action: 'discard',
      fields: { state: which?.state ?? undefined },
      counted,
    } as const
    if (typeof which?.source !== 'string') return this.#steer(steering, which, DISCARD_OPTIONS)
    checkWhich(steering, this.#names, which)
    const options = checked('discard()', which, DISCARD_OPTIONS)
    return discardSource(this, { ...options, source: which.source })
  }

  /** Runs the messages of a state now: those that you name, or all that the group has room for. */
  redrive(options: RedriveOptions = {}): Promise<Steered> {
    const counted = redriveAnswerSchema.transform((answer) => ({
      count: answer.redriven,
      stoppedEarly: answer.stopped_early,
    }))
    const fields = { state: options.state ?? 'dead' }
    return this.#steer({ action: 'redrive', fields, counted }, options, REDRIVE_OPTIONS)
  }

  /** Delivers messages again that are done. Any other gives `invalid_request`. */
  replay(options: ReplayOptions): Promise<Steered> {
    const counted = replayAnswerSchema.transform(({ replayed }) => ({ count: replayed }))
    const fields = { name: options?.name, new_results: options?.newResults ?? false }
    return this.#steer({ action: 'replay', fields, counted }, options, REPLAY_OPTIONS)
  }

  /** The messages in one state, shard after shard. Pages are fetched when needed. */
  async *messages(
    state: MessageState,
    options: ListOptions = {},
  ): AsyncGenerator<MessageInfo, void, undefined> {
    let page = await this.page(state, options)
    yield* page.messages
    while (page.next !== null) {
      page = await this.page(state, { ...options, after: page.next })
      yield* page.messages
    }
  }

  /** One page of messages(). */
  async page(state: MessageState, given: ListOptions = {}): Promise<MessagesPage> {
    const options = checked('messages()', { ...given, state: state ?? '' }, LIST_OPTIONS)
    const span = this.#connection.span(options)
    const read = async (home: Home, after: string | undefined): Promise<MessagesPage> => {
      const query = {
        ...this.#names,
        state,
        source: options.source,
        reason: options.reason,
        due_since: options.dueSince && timeText(options.dueSince),
        discarded: options.discarded?.toString(),
        preview: options.preview ? 'true' : undefined,
        limit: options.pageSize,
        after,
      }
      const [page] = await inEach([home], ({ connection }) =>
        connection.ask('GET /queue/messages', messagesAnswerSchema, { query, span }),
      )
      return { messages: page!.messages.map((one) => inShard(one, home)), next: page!.next }
    }
    return this.#atHomes(this.#names.topic, span, (homes) =>
      homes.length === 1
        ? read(homes[0]!, options.after)
        : pageOfShards(homes, options.after, read),
    )
  }

  /** Counts the dead messages by the patterns of their reasons, the commonest first. */
  async reasons(options: CallOptions = {}): Promise<ReasonsAnswer> {
    const query = { ...this.#names }
    const answers = await this.#inEach('reasons()', options, ({ connection }, span) =>
      connection.ask('GET /queue/reasons', reasonsAnswerSchema, { query, span }),
    )
    const sums = new Map<string, ReasonsAnswer['reasons'][number]>()
    for (const one of answers.flatMap(({ reasons }) => reasons))
      sums.set(one.pattern, { ...one, count: one.count + (sums.get(one.pattern)?.count ?? 0) })
    return {
      reasons: [...sums.values()].sort((one, other) => other.count - one.count),
      others: answers.reduce((sum, { others }) => sum + others, 0),
    }
  }

  /** The sources with the most waiting, held and retrying messages, the largest backlog first. */
  async sources(given: SourcesOptions = {}): Promise<SourcesAnswer> {
    const { limit = SOURCES_LIMIT_DEFAULT, ...call } = checked('sources()', given, SOURCES_OPTIONS)
    const span = this.#connection.span(call)
    const answers = await this.#atHomes(this.#names.topic, span, (homes) => {
      // A source can be large in the sum, although it is among the largest of no shard.
      const query = { ...this.#names, limit: homes.length > 1 ? TAKE_MAX : limit }
      return inEach(homes, ({ connection }) =>
        connection.ask('GET /queue/sources', sourcesAnswerSchema, { query, span }),
      )
    })
    return sumOfShards(answers, limit)
  }

  async #change(name: string, settings: GroupSetup, options: CallOptions): Promise<void> {
    const span = this.#connection.span(checked(name, options, CALL_OPTIONS))
    await this.#atHomes(this.#names.topic, span, (homes) =>
      changeInEach(homes, ({ connection }) =>
        setUpGroup(connection, this.#names, { ...settings, createsGroup: false }, span),
      ),
    )
  }

  async #steer<Options extends WhichMessages>(
    steering: Steering,
    given: Options,
    rules: Rules<Options>,
  ): Promise<Steered> {
    checkWhich(steering, this.#names, Object(given))
    const which = checked(`${steering.action}()`, given, rules)
    const span = this.#connection.span(which)
    return this.#atHomes(which.topic ?? this.#names.topic, span, (homes) =>
      steer(homes, this.#names, steering, which, span),
    )
  }

  async #inEach<Result>(
    name: string,
    options: CallOptions,
    call: (home: Home, span: Span) => Promise<Result>,
  ): Promise<Result[]> {
    const span = this.#connection.span(checked(name, options, CALL_OPTIONS))
    return this.#atHomes(this.#names.topic, span, (homes) =>
      inEach(homes, (home) => call(home, span)),
    )
  }
}

/** The cursor is `SHARD:NEXT`. */
async function pageOfShards(
  homes: readonly Home[],
  cursor: string | undefined,
  read: (home: Home, after: string | undefined) => Promise<MessagesPage>,
): Promise<MessagesPage> {
  const [, number, after] = /^(\d+):(.+)?$/.exec(cursor ?? '0:') ?? []
  const first = Number(number)
  if (!(first < homes.length))
    throw new RangeError(`after must be \`next\` of a page, not "${cursor}"`)
  let missing = 0
  for (let shard = first; shard < homes.length; shard += 1) {
    try {
      const { messages, next } = await read(homes[shard]!, shard === first ? after : undefined)
      if (next !== null) return { messages, next: `${shard}:${next}` }
      if (messages.length > 0)
        return { messages, next: shard + 1 < homes.length ? `${shard + 1}:` : null }
    } catch (error) {
      missing += 1
      if (!isMissingGroup(error) || missing === homes.length) throw error
    }
  }
  return { messages: [], next: null }
}
