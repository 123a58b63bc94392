// Books each payment. A redelivery has the same key, so it changes nothing.

import { payments, sql } from './shop.ts'

const options = { group: 'ledger', concurrency: 8, graceSeconds: 20 }
const worker = payments.work(options, async ({ id, key, payload, deliveries }) => {
  await sql`INSERT INTO bookings VALUES (${key}, ${payload.amount}) ON CONFLICT DO NOTHING`
  console.log(`booked ${id} in delivery ${deliveries}`)
})

process.once('SIGTERM', () => worker.stop())
await worker.ended
await sql.end({ timeout: 1 })
