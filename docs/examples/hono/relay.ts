// Moves jobs from the outbox to sekali. A row that is published twice is stored once, so it needs no lock.

import { setTimeout as sleep } from 'node:timers/promises'
import { payments, sql } from './shop.ts'

for (;;) {
  try {
    const rows = await sql`SELECT id, payload FROM outbox LIMIT 500`
    await Promise.all(rows.map(({ id, payload }) => payments.publish(id, payload)))
    if (rows.length > 0) await sql`DELETE FROM outbox WHERE id IN ${sql(rows.map(({ id }) => id))}`
    else await sleep(200)
  } catch (error) {
    console.error('the relay tries again', error)
    await sleep(1_000)
  }
}
