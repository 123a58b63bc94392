// A bound on the tasks that run at once.

import { setImmediate as turn } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { FewAtATime } from '../../../node/util/few-at-a-time.ts'

test('tasks begin in order as places become free, also after a failure', async () => {
  const few = new FewAtATime(2)
  const begun = []
  const tasks = Array.from({ length: 4 }, () => Promise.withResolvers())
  const results = Promise.allSettled(
    tasks.map(({ promise }, place) =>
      few.run(() => {
        begun.push(place)
        return promise
      }),
    ),
  )

  await turn()
  expect(begun).toEqual([0, 1])
  expect(few.waiting).toBe(2)

  tasks[1].reject(new Error('on purpose'))
  await turn()
  expect(begun).toEqual([0, 1, 2])

  for (const { resolve } of tasks) resolve('done')
  expect((await results).map(({ value }) => value)).toEqual(['done', undefined, 'done', 'done'])
  expect(few.waiting).toBe(0)
})
