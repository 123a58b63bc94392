// Divides a list of an envelope among the events beside it, as `envelope_match` says. WhatsApp has one
// list of contacts for the messages of all customers, and an erasure must find a customer in no other event.

import { listOf, type Sender } from '../../../client/contract/files/hook-sender.ts'
import { partsOf, scalarOf, textAt } from './json-parts.ts'

/** For each field of an entry, the fields of an event that can have its value. */
export type Match = readonly (readonly [ofEntry: string, ofEvent: readonly string[]])[]

/** Empty if all events share this member of the envelope. */
export function matchOf({ envelope_match = {} }: Sender, list: string): Match {
  return Object.entries(envelope_match)
    .filter(([path]) => path.startsWith(`${list}.`))
    .map(([path, fields]) => [path.slice(list.length + 1), listOf(fields)])
}

/** The returned function gives the JSON array of one of the events. */
export function ownEntries(
  list: string,
  match: Match,
  events: readonly string[],
): (event: string) => string {
  const keysIn = (json: string, field: string, paths: readonly string[]) =>
    paths.flatMap((path) => scalarOf(textAt(json, path)) ?? []).map((one) => `${field}.${one}`)
  const keysOf = (event: string) => match.flatMap(([field, paths]) => keysIn(event, field, paths))

  const owned = new Map(events.flatMap(keysOf).map((key) => [key, new Set<string>()]))
  const unowned = new Set<string>()
  for (const { value } of partsOf(list)) {
    const keys = match.flatMap(([field]) => keysIn(value, field, [field]))
    const owners = keys.flatMap((key) => owned.get(key) ?? [])
    for (const entries of owners) entries.add(value)
    if (owners.length === 0 && unowned.size < 2) unowned.add(value)
  }

  // WhatsApp can spell a number in two ways. If one entry and one sender are left, they belong together.
  // Only the first field names a sender: the recipient of a status need not have an entry at all.
  const hasSender = (event: string) =>
    match.some(([field, paths]) => keysIn(event, field, paths.slice(0, 1)).length > 0)
  const isLeft = (keys: string[]) => keys.every((key) => owned.get(key)!.size === 0)
  const sendersLeft = new Set(events.map(keysOf).filter(isLeft).map(String))
  const rest = unowned.size === 1 && sendersLeft.size === 1 ? unowned : []
  return (event) => {
    const keys = keysOf(event)
    if (isLeft(keys)) return `[${hasSender(event) ? [...rest] : ''}]`
    return `[${[...new Set(keys.flatMap((key) => [...owned.get(key)!]))]}]`
  }
}
