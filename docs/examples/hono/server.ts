// Takes orders. An order and its job are stored in one transaction, so neither exists without the other.

import { serve } from '@hono/node-server'
import { Hono } from 'hono'
import { Payment, sql } from './shop.ts'

await sql`
  CREATE TABLE IF NOT EXISTS orders (id text PRIMARY KEY, amount bigint NOT NULL);
  CREATE TABLE IF NOT EXISTS outbox (id text PRIMARY KEY, payload jsonb NOT NULL, refusal text);
  CREATE TABLE IF NOT EXISTS bookings (key text PRIMARY KEY, amount bigint NOT NULL);
`.simple()

const app = new Hono().put('/orders/:id{[\\w-]{1,64}}', async (c) => {
  const id = c.req.param('id')
  const { data: payment, error } = Payment.safeParse(await c.req.json().catch(() => null))
  if (error) return c.json(error.issues, 422)
  await sql.begin(async (sql) => {
    const added =
      await sql`INSERT INTO orders VALUES (${id}, ${payment.amount}) ON CONFLICT DO NOTHING`
    if (added.count > 0) await sql`INSERT INTO outbox VALUES (${id}, ${sql.json(payment)})`
  })
  return c.body(null, 202)
})

serve({ fetch: app.fetch, hostname: '127.0.0.1', port: Number(process.env.PORT ?? 3000) })
