// Compares what a client has reported with what the cluster holds after the fault.

import { randomUUID } from 'node:crypto'
import { expect } from 'vitest'
import type { Sekali, StoredEvent } from '../../client/index.ts'
import type { Call, Subjects } from './subjects.ts'

const upTo = (count: number) => Array.from({ length: count }, (_, place) => place + 1)
const ascending = (numbers: number[]) => numbers.toSorted((one, other) => one - other)

export async function checkValues(
  sekali: Sekali,
  subjects: Subjects,
  client: string,
  tickCount: number,
): Promise<void> {
  const told = (call: Call) => subjects.of(client, call).flatMap(({ value }) => value ?? [])
  const stored = async (kind: string, numberOf: (event: StoredEvent) => unknown) => {
    const events = sekali.events({ topic: `${kind}.${client}`, consistency: 'linearizable' })
    return (await Array.fromAsync(events)).map((event) => Number(numberOf(event)))
  }
  // close() may have ended one more call, whose outcome is unknown.
  const orOneMore = (call: Call) => [upTo(told(call).length), upTo(told(call).length + 1)]
  const check = (what: string, actual: unknown) => expect.soft(actual, `${client}: ${what}`)

  check('events', await stored('events', ({ event_id }) => event_id)).toBeOneOf(
    orOneMore('publish'),
  )
  check('logs', await stored('logs', ({ payload }) => payload.message)).toEqual(told('log handler'))
  check('followed', told('follow')).toEqual(upTo(told('follow').length))
  check('tokens', told('lock')).toEqual(ascending([...new Set(told('lock'))]))
  const written = told('cache').length
  check('cached', (await sekali.cache().get(client))?.value ?? 0).toBeOneOf([written, written + 1])

  // The jobs that the client has left must still be there.
  const worker = sekali.work('ticks', { group: client, concurrency: 16 }, ({ payload }) => {
    return { topic: `results.${client}`, event_id: randomUUID(), payload }
  })
  const results = () => stored('results', ({ payload }) => payload.tick)
  await expect
    .poll(async () => new Set(await results()).size, {
      timeout: 30_000,
      interval: 250,
      message: `${client}: jobs`,
    })
    .toBe(tickCount)
  await worker.stop()
  check('results', ascending(await results())).toEqual(upTo(tickCount))
}
