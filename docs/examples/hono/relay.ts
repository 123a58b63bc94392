// Moves jobs from the outbox to sekali. A row that is published twice is stored once, so it needs no lock.

import { setTimeout as sleep } from 'node:timers/promises'
import { SekaliError } from 'sekali-client'
import { payments, sql } from './shop.ts'

/** A row that no retry can publish stays in the table with the reason, and holds up no other. */
async function setAside(id: string, error: unknown): Promise<void> {
  const code = error instanceof SekaliError ? error.code : null
  if (code !== 'invalid_event' && code !== 'event_too_large') throw error
  console.error(`the row ${id} is refused`, error)
  await sql`UPDATE outbox SET refusal = ${String(error)} WHERE id = ${id}`
}

for (;;) {
  try {
    const rows = await sql`SELECT id, payload FROM outbox WHERE refusal IS NULL LIMIT 500`
    await Promise.all(
      rows.map(({ id, payload }) =>
        payments.publish(id, payload).catch((error) => setAside(id, error)),
      ),
    )
    const ids = rows.map(({ id }) => id)
    if (ids.length > 0) await sql`DELETE FROM outbox WHERE id IN ${sql(ids)} AND refusal IS NULL`
    else await sleep(200)
  } catch (error) {
    console.error('the relay tries again', error)
    await sleep(1_000)
  }
}
