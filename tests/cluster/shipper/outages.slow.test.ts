// A follower outlasts an outage that is longer than its deadline, so that each call to the cluster fails.

import fs from 'node:fs'
import { describe, expect, test } from 'vitest'
import { dated, machine, refusing, waiting } from './shipper.ts'

const MEANWHILE = {
  grows: () => {},
  'is renamed': (file) => fs.renameSync(file, `${file}.1`),
  'is copied and truncated': (file) => {
    fs.copyFileSync(file, `${file}.1`)
    fs.truncateSync(file)
  },
}

async function follow(options, code, change) {
  const { write, publish, cluster, lines, file } = machine()
  let isDown = false
  const call = (name) => [name, (...given) => (isDown ? refusing(code)() : cluster[name](...given))]
  const through = Object.fromEntries(['publish', 'seen', 'get'].map(call))
  write(dated('before'))
  const steps = [
    ...waiting(15),
    () => (isDown = true),
    () => write(dated('early')),
    ...waiting(70),
    () => change(file),
    () => write(dated('late')),
    ...waiting(130),
    () => (isDown = false),
    () => write(dated('after')),
    ...waiting(130),
  ]
  const { errors } = await publish({ ...options, through, steps })
  return { errors, lines: lines().toSorted() }
}

describe.each([
  ['ship FILE', { isShip: true }],
  ['ship FOLDER', { isShip: true, paths: ['.'] }],
])('%s', (_, options) => {
  test.each(Object.entries(MEANWHILE))(
    'stores each line of a file that %s meanwhile',
    async (_, change) => {
      const { errors, lines } = await follow(options, 'unreachable', change)

      expect(errors).toBeGreaterThan(0)
      expect(lines).toEqual(['after', 'before', 'early', 'late'].map((text) => dated(text)))
    },
  )
})

test.each(['unauthenticated', 'forbidden', 'wrong_host'])(
  'ship FILE ends if the nodes refuse it with %s',
  async (code) => {
    await expect(follow({ isShip: true }, code, MEANWHILE.grows)).rejects.toThrow(code)
  },
)

test('ship starts during an outage, and reports a later one again', async () => {
  const { write, publish, cluster, lines, file } = machine()
  let isDown = true
  const seen = (ids) => (isDown ? refusing('unreachable')() : cluster.seen(ids))
  write(dated('first'))
  const steps = [
    ...waiting(30),
    () => (isDown = false),
    ...waiting(30),
    () => (isDown = true),
    () => fs.truncateSync(file),
    () => write(dated('second')),
    ...waiting(30),
    () => (isDown = false),
    ...waiting(70),
  ]

  const { failures } = await publish({ isShip: true, through: { seen }, steps })

  expect(failures.filter(({ place }) => place === file)).toHaveLength(2)
  expect(lines()).toEqual([dated('first'), dated('second')])
})
