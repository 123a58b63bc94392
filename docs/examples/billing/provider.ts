// Plays a payment provider, which signs its webhooks as Stripe does, and delivers each one twice.

import { createHmac } from 'node:crypto'
import settings from './hooks.json' with { type: 'json' }

export async function sendPayments(node: string): Promise<void> {
  for (let number = 101; number <= 130; number++) {
    const country = number % 10 === 3 ? 'ID' : 'DE'
    const object = { amount: 100 * number, country, email: `customer-${number}@example.com` }
    const body = JSON.stringify({ id: `evt_${number}`, type: 'charge.succeeded', data: { object } })
    await deliver(node, body)
    await deliver(node, body)
  }
}

async function deliver(node: string, body: string): Promise<void> {
  const time = Math.floor(Date.now() / 1_000)
  const signature = createHmac('sha256', settings.hooks[0].secrets[0])
    .update(`${time}.${body}`)
    .digest('hex')
  const headers = {
    'content-type': 'application/json',
    'stripe-signature': `t=${time},v1=${signature}`,
  }
  const response = await fetch(`${node}/hooks/pay`, { method: 'POST', headers, body })
  if (!response.ok) throw new Error(await response.text())
}
