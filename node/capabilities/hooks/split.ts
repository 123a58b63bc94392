// Splits the body of a delivery into the bodies of its events.

import { listOf, type Sender } from '../../../client/contract/files/hook-sender.ts'
import { SekaliError } from '../../../client/errors.ts'
import { jsonTextOf, type Part, partsOf, textAt } from './json-parts.ts'
import { matchOf, ownEntries } from './own-entries.ts'

type Path = readonly string[]

export interface SplitLimits {
  readonly eventsMax: number
  /** Of all events together. Each has a copy of the envelope, so they can exceed the body. */
  readonly bytesMax: number
}

interface Splitting {
  readonly sender: Sender
  readonly limits: SplitLimits
}

/** A member of an object that has events, and their paths in it. */
interface List extends Part {
  readonly below: readonly Path[]
}

/** A body that is no JSON, or lacks the paths, stays whole. */
export function split(body: Buffer, sender: Sender, limits: SplitLimits): Buffer[] {
  const json = jsonTextOf(body)
  const names = listOf(sender.split)
  if (sender.signature_field !== undefined) needEvents(json, names)
  const paths = names.map((name) => (name === '.' ? [] : name.split('.')))
  const texts: string[] = []
  let bytes = 0
  try {
    for (const text of eventsIn(json, paths, { sender, limits })) {
      bytes += text.length
      checkSize(texts.push(text), bytes, limits)
    }
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    if (sender.signature_field === undefined) return [body]
    throw new SekaliError('malformed_body', 'the body is not JSON')
  }
  return texts.map((text) => Buffer.from(text, 'latin1'))
}

export function checkSize(
  count: number,
  bytes: number,
  { eventsMax, bytesMax }: SplitLimits,
): void {
  if (count <= eventsMax && bytes <= bytesMax) return
  const [name, value, unit] =
    count > eventsMax
      ? ['batchEventsMax', eventsMax, 'events']
      : ['bodyBytesMax', bytesMax, 'bytes of events']
  throw new SekaliError(
    'batch_too_large',
    `the delivery splits into more than ${value} ${unit}, which one commit cannot hold; none is stored`,
    { limit: { name, value } },
  )
}

/** The whole body must not be stored, because its signature would let a reader send any other. */
function needEvents(json: string, paths: readonly string[]): void {
  const tops = paths.map((path) => path.split('.')[0]!)
  if (json[0] === '{' && tops.some((top) => textAt(json, top) !== undefined)) return
  throw new SekaliError('malformed_body', `the body has no field ${tops[0]}`, { field: tops[0]! })
}

/** Each array on a path, and at its end, is unwound. */
function* eventsIn(json: string, paths: readonly Path[], splitting: Splitting): Generator<string> {
  if (json[0] !== '[') return yield* eventsBelow(json, paths, splitting)
  for (const { value } of partsOf(json)) yield* eventsBelow(value, paths, splitting)
}

function* eventsBelow(
  json: string,
  paths: readonly Path[],
  splitting: Splitting,
): Generator<string> {
  if (json[0] !== '{' || paths.every(({ length }) => length === 0)) return yield json
  const { sender } = splitting
  const keepsEnvelope = sender.keep_envelope === true
  const lists: List[] = []
  const divided = new Map<string, Part>()
  let envelope = ''
  for (const member of partsOf(json)) {
    const { name, key, value } = member
    const below = paths.filter(([first]) => first === name).map((path) => path.slice(1))
    // An envelope with only empty lists is an event, or its other fields would be lost.
    const isList = below.length > 0 && !(keepsEnvelope && /^\[\s*\]$/.test(value))
    if (isList) lists.push({ ...member, below })
    else if (value[0] === '[' && matchOf(sender, name).length > 0) divided.set(name, member)
    else if (keepsEnvelope) envelope += `${key}:${value},`
  }
  if (lists.length === 0) return yield json
  const ownMembers = ownMembersOf([...divided.values()], lists, splitting)
  for (const { key, value, below } of lists) {
    for (const event of eventsIn(value, below, splitting))
      yield keepsEnvelope ? `{${envelope}${ownMembers(event)}${key}:${event}}` : event
  }
}

/** The returned function gives what an event gets of the `divided` members of its envelope. */
function ownMembersOf(
  divided: readonly Part[],
  lists: readonly List[],
  splitting: Splitting,
): (event: string) => string {
  if (divided.length === 0) return () => ''
  const events: string[] = []
  let bytes = 0
  for (const { value, below } of lists) {
    for (const event of eventsIn(value, below, splitting)) {
      bytes += event.length
      checkSize(events.push(event), bytes, splitting.limits)
    }
  }
  const members = divided.map(({ name, key, value }) => {
    const entriesOf = ownEntries(value, matchOf(splitting.sender, name), events)
    return (event: string) => `${key}:${entriesOf(event)},`
  })
  return (event) => members.map((memberOf) => memberOf(event)).join('')
}
