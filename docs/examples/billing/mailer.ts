// Sends the mails, as fast as their provider allows. Here it only prints them.

import { Sekali } from 'sekali'

const sekali = new Sekali({ nodes: process.env.SEKALI_NODES! })

await sekali.queue.group('mails.*', 'mailer').setUp({ rate: { count: 5, seconds: 1 } })

sekali.work('mails.*', { group: 'mailer' }, ({ topic, key, payload }) => {
  console.log(`${topic} to ${payload.to}, with the idempotency key ${key}`)
})
