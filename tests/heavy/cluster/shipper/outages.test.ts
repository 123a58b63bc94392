// A follower outlasts an outage that is longer than its deadline, so that each call to the cluster fails.

import fs from 'node:fs'
import { describe, expect, test } from 'vitest'
import { dated, machine, refusing, waiting } from '../../../cluster/shipper/shipper.ts'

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
  ['publish --parse', {}],
  ['publish', { parse: false }],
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

test('ship ends if the nodes no longer know its token', async () => {
  const run = follow({ isShip: true }, 'unauthenticated', MEANWHILE.grows)

  await expect(run).rejects.toThrow('unauthenticated')
})
