// Defines how the other parts of the node declare their metrics. A metric has a name, a description
// and a function that reads its present value.

import type { Buckets } from './buckets.ts'

/**
 * Labels must not contain text from requests, such as a path. Prometheus remembers every label, so
 * clients could fill its memory. The names of groups are an exception, because there is a limit.
 */
export interface Sample {
  readonly labels?: Readonly<Record<string, string>>
  readonly value: number | boolean | Buckets
}

type Read = () => Sample['value'] | Promise<number | readonly Sample[]> | readonly Sample[]

interface Family {
  readonly type: 'counter' | 'gauge' | 'histogram'
  readonly help: string
  readonly read: Read
}

export type Metrics = Readonly<Record<string, Family>>

export const gauge = (help: string, read: Read): Family => ({ type: 'gauge', help, read })
export const counter = (help: string, read: Read): Family => ({ type: 'counter', help, read })
export const histogram = (help: string, read: Read): Family => ({ type: 'histogram', help, read })

export function by<Item>(
  label: string,
  items: Iterable<Item>,
  entryOf: (item: Item) => readonly [text: string, value: number | boolean | null],
): Sample[] {
  return Array.from(items, entryOf).flatMap(([text, value]) =>
    value === null ? [] : [{ labels: { [label]: text }, value }],
  )
}
