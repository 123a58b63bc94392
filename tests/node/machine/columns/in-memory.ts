// Events and their segment without a store, to compare what columns say with what the events say.

import { REQUEST_LIMITS as limits } from '../../../../client/contract/api/limits.ts'
import { readPublish } from '../../../../node/front/ingest/read-publish.ts'
import { SegmentBuilder } from '../../../../node/machine/columns/builder.ts'
import { EventCursor } from '../../../../node/machine/formats/command.ts'
import { Aggregation } from '../../../../node/machine/queries/aggregation.ts'
import { YES } from '../../../../node/machine/queries/mask.ts'
import { Select } from '../../../../node/machine/queries/select.ts'
import { EventFilter } from '../../../../node/machine/search/event-filter.ts'

export class InMemory {
  readonly events: EventCursor[]
  readonly parts: Uint8Array[]
  /** By the last query. */
  readBytes = 0
  /** Of one task. With little, a query takes many slices and tasks. */
  workMax = Infinity
  tasks = 0

  /** A payload is an object, or its JSON. */
  constructor(events) {
    const builder = new SegmentBuilder()
    this.events = events.map(({ payload, ...given }, row) => {
      const head = JSON.stringify({ topic: 't', event_id: `${row}`, ...given })
      const json = typeof payload === 'string' ? payload : JSON.stringify(payload)
      const body = Buffer.from(`${head.slice(0, -1)},"payload":${json}}`)
      const { bytes } = readPublish(body, { format: 'json', limits, receivedAtMs: 0 })
      const event = new EventCursor(bytes, 0, 1)
      event.next()
      builder.add(event, row)
      return event
    })
    this.parts = builder.finish(events.length, false)
  }

  /** Of the segment, as a share of the bytes of its events. */
  get share(): number {
    return Buffer.concat(this.parts).length / this.events.reduce((sum, { size }) => sum + size, 0)
  }

  byEvents(filters, rows = [...this.events.keys()]): number[] {
    const filter = new EventFilter(filters)
    return rows.filter((row) => {
      filter.begin(this.events[row].bytes, 0)
      return filter.anyMayMatch() && filter.matches(this.events[row], row + 1)
    })
  }

  byColumns(filters) {
    const { masks, unsure } = this.#select(filters, 'masks')
    const sure = [...this.events.keys()].filter((row) =>
      masks.some(({ mask }) => mask[row] === YES),
    )
    return { sure, unsure, all: [...sure, ...this.byEvents(filters, unsure)].sort((a, b) => a - b) }
  }

  count(filters, query, by: 'events' | 'columns') {
    const aggregation = new Aggregation(query)
    const selected = by === 'columns' ? this.#select(filters, query) : null
    for (const counted of selected?.counted ?? []) aggregation.groups.merge(counted)
    for (const row of this.byEvents(filters, selected?.unsure)) aggregation.add(this.events[row])
    return aggregation.groups.toJSON()
  }

  #select(filters, fold) {
    this.readBytes = 0
    const all = []
    for (let from = 1; from <= this.events.length; from = all.at(-1).reached + 1)
      all.push(this.#runTask(filters, fold, from))
    this.tasks = all.length
    return {
      masks: all.flatMap(({ masks }) => masks),
      counted: all.map(({ counted }) => counted),
      unsure: all.flatMap(({ toRead }) => Array.from(toRead, (position) => position - 1)),
    }
  }

  #runTask(filters, fold, from) {
    const span = { from, to: this.events.length, descending: false }
    const max = { work: this.workMax, events: Infinity, bytes: Infinity }
    const hidden = { cuts: [], positions: [] }
    const segments = [{ ...span, from: 1 }]
    const selecting = new Select({ filters, fold, span, segments, max, hidden }).run()
    let step = selecting.next()
    while (!step.done) {
      const parts = step.value.map(([, part]) => this.parts[part])
      this.readBytes += Buffer.concat(parts).length
      step = selecting.next(parts)
    }
    return step.value
  }
}

/** Without what depends on the order of the events. */
export const comparable = ({ groups, ...rest }) => ({
  ...rest,
  groups: groups.map(({ example, sketches, sum, ...group }) => ({
    ...group,
    sum: sum && Math.fround(Math.round(1e6 * sum)) + 0,
    buckets: sketches?.map((one) => one?.keys.map((key, i) => `${key}:${one.counts[i]}`).sort()),
    ...Object.fromEntries(['min', 'max', 'p50', 'p95', 'p99'].map((key) => [key, `${group[key]}`])),
  })),
})
