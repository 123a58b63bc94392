// Reads the arguments of `sekali queue`. An option that the action would ignore is refused, because it was
// probably meant to narrow what the action touches.

import { WORK_ORDERS, type WorkOrder } from '../../../client/contract/api/queue.ts'
import { MESSAGE_STATES, type MessageState } from '../../../client/contract/api/queue-states.ts'
import { isPattern } from '../../../client/contract/api/topic.ts'
import { UsageError, type ValuesOf, wholeNumber } from '../common/args.ts'
import { filtersOf } from '../common/filters.ts'

type Values = ValuesOf<'queue'>
type Option = keyof Values

const ONE: Option[] = ['id', 'position']
const BY_STATE: Option[] = ['state', 'reason', 'source']
const BY_SEARCH: Option[] = ['since', 'until', 'query']
const NUMBERS = { min: 1, max: Number.MAX_SAFE_INTEGER }
const LISTED_DEFAULT = '100'

const OPTIONS = {
  list: [...BY_STATE, 'limit', 'json'],
  show: [...ONE, 'json'],
  'set-up': ['order', 'change-order', 'fair', 'no-fair', 'allow-overlap'],
  pause: [],
  resume: [],
  retry: [...ONE, ...BY_STATE, 'yes'],
  discard: [...ONE, ...BY_STATE, 'yes'],
  replay: [...ONE, ...BY_SEARCH, 'include-scheduled', 'state', 'name', 'new-results', 'yes'],
  remove: ['yes'],
} satisfies Record<string, Option[]>

type Action = keyof typeof OPTIONS

export type ShownState = MessageState | 'discarded'
const SHOWN_STATES: readonly ShownState[] = [...MESSAGE_STATES, 'discarded']

/** The states of the messages that an action can change. */
export const STATES: Partial<Record<Action, readonly ShownState[]>> = {
  retry: ['dead', 'retrying', 'scheduled'],
  discard: ['dead', 'retrying', 'scheduled', 'waiting'],
  replay: ['done', 'discarded', 'unknown'],
}

export interface QueueRequest extends Omit<Values, 'limit'> {
  readonly action: Action
  /** Names one event of `topic`. */
  readonly one: string | { readonly position: number } | undefined
  readonly state: ShownState | undefined
  readonly order: WorkOrder | undefined
  readonly limit: number
  readonly filters: ReturnType<typeof filtersOf>
}

export function requestOf(values: Values, nowMs: number): QueueRequest {
  const { id, position, reason, limit = LISTED_DEFAULT } = values
  const action = oneOf('the action', values.action ?? 'list', Object.keys(OPTIONS) as Action[])
  refuseUnclear(action, values)
  const state = values.state ?? (reason === undefined ? undefined : 'dead')
  if (reason !== undefined && state !== 'dead')
    throw new UsageError('--reason is only for dead messages')
  return {
    ...values,
    action,
    one: position === undefined ? id : { position: wholeNumber('--position', position, NUMBERS) },
    state:
      state === undefined ? undefined : oneOf('--state', state, STATES[action] ?? SHOWN_STATES),
    order: values.order === undefined ? undefined : oneOf('--order', values.order, WORK_ORDERS),
    limit: limit === 'all' ? Number.POSITIVE_INFINITY : wholeNumber('--limit', limit, NUMBERS),
    filters: filtersOf(values, nowMs),
  }
}

function refuseUnclear(action: Action, values: Values): void {
  const given = (options: readonly Option[]): Option[] =>
    options.filter((name) => (values[name] ?? false) !== false)
  const must = (holds: unknown, message: string): void => {
    if (!holds) throw new UsageError(message)
  }
  const allowed: readonly Option[] = OPTIONS[action]
  for (const name of given(Object.values(OPTIONS).flat())) {
    must(allowed.includes(name), `${action} does not take --${name}`)
    must(values[name] !== '' || name === 'reason' || name === 'source', `--${name} is empty`)
  }
  const [first, second] = given([...ONE, ...BY_STATE, ...BY_SEARCH])
  must(values.topic !== undefined || (action === 'list' && !first), 'say which topic')
  if (first && ONE.includes(first)) {
    must(!second, `--${first} names one message, so leave out --${second}`)
    must(
      !isPattern(values.topic!),
      'for one message, give the topic of its event instead of a pattern',
    )
  }
  if (values.limit !== undefined) must(first, '--limit needs --state or --source')
  must(!(values.fair && values['no-fair']), 'give either --fair or --no-fair')
  if (values['change-order']) must(values.order, '--change-order needs --order')
  if (values['include-scheduled']) must(values.since, '--include-scheduled needs --since')
  if (action === 'discard') must(first, 'say which messages: an id, --state, --reason or --source')
  // An unset shell variable must not discard all messages that have no source.
  if (action === 'discard' && values.source === '')
    must(second, '--source is empty; for the messages without a source, add --state')
  if (action !== 'replay') return
  must(given([...ONE, ...BY_SEARCH])[0], 'say which messages: an id, --since, --until or --query')
  must(values.name, 'give the replay a --name, which makes it safe to repeat')
}

function oneOf<Word extends string>(what: string, text: string, words: readonly Word[]): Word {
  if (words.includes(text as Word)) return text as Word
  throw new UsageError(`${what} must be one of ${words.join(', ')}, not ${JSON.stringify(text)}`)
}
