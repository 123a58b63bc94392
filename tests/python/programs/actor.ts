// A worker for test_workers.py. Each payload says what its handler does; actor.py knows the same acts.

import { AsyncLocalStorage } from 'node:async_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import { z } from 'zod'
import { currentJob, GiveUp, RetryLater, Sekali } from '../../../client/index.ts'

const { topic, on_error, visibility_timeout, ...given } = JSON.parse(process.argv[2])
const sekali = new Sekali({ nodes: process.env.SEKALI_NODES })
const copy = await import(
  new URL('../../../client/sdk/work/failures.ts?copy', import.meta.url).href
)
const tenant = new AsyncLocalStorage()
const say = (...words) => console.log(JSON.stringify(words))
const never = () => new Promise(() => {})
const raise = (thrown) => {
  throw thrown
}
const block = (seconds) =>
  void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_000 * seconds)
const unprintable = () =>
  Object.defineProperties(new Error(), { stack: { get: raise }, message: { get: raise } })
const forEver = (signal) => sleep(1e6, undefined, { signal })
const Order = z.object({ amount: z.number(), email: z.string() })

const acts = {
  return: () => {},
  block: ({ seconds }) => block(seconds),
  sleep: ({ seconds }) => sleep(1_000 * seconds),
  hang: never,
  fail: () => raise(new Error('no paper')),
  'throw no error': () => raise(Object.create(null)),
  'throw the unprintable': () => raise(unprintable()),
  'give up from a copy': () => raise(new copy.GiveUp('gone')),
  'retry later from a copy': () => raise(new copy.RetryLater(600)),
  'give up together': () => Promise.any([Promise.reject(new GiveUp('gone'))]),
  'retry later together': () => Promise.any([Promise.reject(new RetryLater(600))]),
  'give up as a cause': () => raise(new Error('wrapped', { cause: new GiveUp('gone') })),
  'return at the signal': (_, signal) => forEver(signal).catch(() => {}),
  'throw at the signal': (_, signal) => forEver(signal),
  'leave a tenant': () => {
    say('found', tenant.getStore() ?? null)
    tenant.enterWith('acme')
  },
  log: async () => {
    await sleep(10)
    const { id, topic, group } = currentJob()
    say('job', id, topic, group)
  },
  'publish a promise': () => sekali.publish({ topic, payload: { user: { name: never() } } }),
  'publish a set': () => sekali.publish({ topic, payload: { user: { roles: new Set([1]) } } }),
  validate: (payload) => void Order.parse(payload),
  'give up the invalid': (payload) => raise(new GiveUp(Order.safeParse(payload).error.message)),
}

const callbacks = {
  throw: () => raise(new Error('bad callback')),
  reject: async () => raise(1),
  hang: never,
}
const camelCase = ([name, value]) => [
  name.replace(/_(.)/g, (_, letter) => letter.toUpperCase()),
  value,
]
const options = {
  ...Object.fromEntries(Object.entries(given).map(camelCase)),
  timeoutSeconds: visibility_timeout,
  onError: callbacks[on_error],
}
sekali.work(topic, options, ({ id, payload }, { signal }) => {
  say('began', id)
  return acts[payload.act](payload, signal)
})
process.once('SIGTERM', () => sekali.close())
