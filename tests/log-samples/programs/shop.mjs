// Logs text and throws, or logs JSON and leaves a rejection unhandled.

import { setTimeout as sleep } from 'node:timers/promises'

const isJson = process.argv[2] === 'json'

function log(level, msg, fields) {
  if (isJson) console.log(JSON.stringify({ time: new Date(), level, msg, ...fields }))
  else console[level](msg)
}

log('info', 'shop opens')
await sleep(3000)
log('warn', 'stock is low', { left: 3 })
await sleep(3000)
log('error', isJson ? 'card declined' : new Error('card declined'), { status: 502 })
await sleep(3000)
log('info', 'last order')
// Keeps the order of the two streams, and is too short to tell the crash from a continuation.
setTimeout(() => {
  if (isJson) Promise.reject(new Error('no amount', { cause: new RangeError('seven') }))
  else throw new TypeError('no amount')
}, 50)
