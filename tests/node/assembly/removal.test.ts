// Whose word a node takes that it was removed.

import { expect, test } from 'vitest'
import { removalBy } from '../../../node/assembly/removal.ts'

const group = ({ last = 5, leader = null, membership = 'voter' }) => ({
  replica: {
    glance: () => ({
      id: 'n3',
      last: { index: last },
      leader,
      pins: [{ node: 'n2', store: 'met' }],
    }),
  },
  backend: { roll: { membershipOf: () => membership } },
})

test.each([
  ['a peer with the store that it has met', 'met', {}, true],
  ['any peer, if it knows that it leaves', 'other', { membership: 'leaving' }, true],
  ['a survivor of a replaced cluster at the address of a peer', 'other', {}, undefined],
  ['any peer, without a mark, if it is empty', 'other', { last: 0 }, false],
  ['an older release, if it has no leader', null, {}, true],
  ['an older release, while it follows a leader', null, { leader: 'n1' }, undefined],
])('%s', (_, store, state, isCertain) => {
  expect(removalBy('n2', store, group(state))?.isCertain).toBe(isCertain)
})
