// `sekali.queue`: shows and steers consumer groups and their messages.

import { GROUP_DEFAULT, groupsAnswerSchema } from '../../contract/api/queue.ts'
import { messagesAnswerSchema } from '../../contract/api/queue-states.ts'
import { patternFault, topicFault } from '../../contract/api/topic.ts'
import { checked, text } from '../base/options.ts'
import { CALL_OPTIONS, type CallOptions, type Connection } from '../call/connection.ts'
import { ConsumerGroup } from './consumer-group.ts'
import { type AtHomes, inEach, inShard } from './homes.ts'
import type { GroupInfo, MessageInfo } from './queue-types.ts'

export class Queue {
  readonly #connection: Connection
  readonly #atHomes: AtHomes

  /** @internal */
  constructor(connection: Connection, atHomes: AtHomes) {
    this.#connection = connection
    this.#atHomes = atHomes
  }

  /**
   * The group with the topic or pattern and the name that its workers give. This sends nothing.
   *
   * @example
   * ```ts
   * const mailer = sekali.queue.group('reminders', 'mailer')
   * await mailer.setRate({ count: 5, seconds: 1 })
   * await mailer.discard({ id: 'trial-17' })
   * ```
   */
  group(topic: string, name: string = GROUP_DEFAULT): ConsumerGroup {
    checkTopic(topic, patternFault)
    if (typeof name !== 'string') throw new TypeError('the name of a group must be a string')
    return new ConsumerGroup(this.#connection, this.#atHomes, { topic, group: name })
  }

  /** All groups, or those with exactly this topic or pattern. Each shard of a group is one item. */
  async groups(given: CallOptions & { readonly topic?: string } = {}): Promise<GroupInfo[]> {
    const options = checked('groups()', given, { ...CALL_OPTIONS, topic: text })
    const request = { query: { topic: options.topic }, span: this.#connection.span(options) }
    const lists = await this.#atHomes(options.topic ?? '**', request.span, (homes) =>
      inEach(homes, async (home) => {
        const { groups } = await home.connection.ask(
          'GET /queue/groups',
          groupsAnswerSchema,
          request,
        )
        return groups.map((group) => inShard(group, home))
      }),
    )
    return lists.flat()
  }

  /**
   * The state of an event in each group that matches it. Rejects with `event_not_found` or
   * `event_forgotten`. For a CloudEvent, give `{ position }` in place of the id.
   *
   * @example
   * ```ts
   * for (const { group, state, reason } of await sekali.queue.states('payments', 'evt_123')) {
   *   console.log(group, state, reason)
   * }
   * ```
   */
  async states(
    topic: string,
    id: string | { readonly position: number },
    options: CallOptions = {},
  ): Promise<MessageInfo[]> {
    checkTopic(topic, topicFault)
    const query = typeof id === 'object' ? { topic, position: id?.position } : { topic, id }
    const request = {
      query,
      span: this.#connection.span(checked('states()', options, CALL_OPTIONS)),
    }
    const lists = await this.#atHomes(topic, request.span, (homes) =>
      inEach(homes, async (home) => {
        const { messages } = await home.connection.ask(
          'GET /queue/messages',
          messagesAnswerSchema,
          request,
        )
        return messages.map((message) => inShard(message, home))
      }),
    )
    return lists.flat()
  }
}

function checkTopic(topic: unknown, faultOf: (topic: string) => string | null): void {
  const fault = typeof topic === 'string' ? faultOf(topic) : 'must be a string'
  if (fault !== null) throw new RangeError(`topic ${fault}`)
}
