// What a handler hears when its client goes away.

import { EventEmitter } from 'node:events'
import { expect, test } from 'vitest'
import { onGone } from '../../../../node/front/http/env.ts'

test.each([
  [false, 21],
  [true, 0],
])('with the response finished: %s, %i listeners are called', (writableFinished, expected) => {
  const outgoing = Object.assign(new EventEmitter(), { closed: false, writableFinished })
  const listen = onGone({ env: { outgoing } })
  let calls = 0
  for (let count = 0; count < 20; count++) listen(() => calls++)
  expect([calls, outgoing.listenerCount('close')]).toEqual([0, 1])

  outgoing.closed = true
  outgoing.emit('close')
  listen(() => calls++)

  expect(calls).toBe(expected)
})
