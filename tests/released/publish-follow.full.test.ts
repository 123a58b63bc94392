// `ship` takes over from the real `publish --follow` of release 0.8, the last one that has it.

import { directoryOfFile, test } from '../fixture.ts'
import { codeOf, ROOT } from './releases.ts'
import { takeOver } from './shipper.ts'

const released = codeOf('5556d54', directoryOfFile())

test.concurrent.for([
  ['publish --follow --parse --lines', 'SIGTERM'],
  ['publish --follow --lines', 'SIGKILL'],
] as const)('after %s and %s', async ([command, signal], { expect, directory, newCluster }) => {
  const cluster = await newCluster({ count: 1 })
  const first = { words: command.split(' '), signal }

  const { written, ...found } = await takeOver(cluster.url('n1'), released, ROOT, directory, first)

  expect(found).toEqual({ stored: written, distinct: written })
})
