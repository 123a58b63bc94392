// A list of names is read right, however much it has in common with the last one.

import { expect, test } from 'vitest'
import { NameLists } from '../../../../node/machine/queries/name-lists.ts'
import fc from '../../../properties.ts'

const ALL = Array.from({ length: 200 }, (_, number) => `é${number}`).sort()

test('each list gives its own names', async () => {
  const list = fc
    .tuple(fc.nat(200), fc.array(fc.nat(200)))
    .map(([length, gaps]) => ALL.slice(0, length).filter((_, at) => !gaps.includes(at)))

  await fc.assert(
    fc.property(fc.array(list), (lists) => {
      const names = new NameLists((name) => name)
      expect(lists.map((one) => names.valuesOf(Buffer.from(one.join('\n'))))).toEqual(lists)
    }),
  )
})
