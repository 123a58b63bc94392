// Whom a removal counts as away.

import { expect, test } from 'vitest'
import { Health } from '../../../../node/group/membership/health.ts'

const ALL = ['n1', 'n2', 'n3']

/** n2 leads. The nodes in `blind` cannot dial n3, which dials them. */
function healthsOf(blind: string[]): Health[] {
  const healths = ALL.map((id) => {
    const peers = ALL.filter((node) => node !== id).map((node) => ({
      node,
      recentlyActive: true,
      counts: true,
      stores: true,
    }))
    const role = id === 'n2' ? 'leader' : 'follower'
    const status = () => ({ id, role, leader: 'n2', voters: ALL, peers, standing: 'member' })
    const roll = { members: ALL, staying: ALL, voters: ALL }
    return new Health(
      { linked: () => true, reaches: (peer) => peer !== 'n3' || !blind.includes(id) },
      { replica: { status }, roll, isStopping: () => false },
    )
  })
  for (const [place, teller] of healths.entries())
    for (const other of healths) if (other !== teller) other.heard(ALL[place], teller.own())
  return healths
}

test.each([
  { blind: ['n2'], away: [] },
  { blind: ['n1', 'n2'], away: ['n3'] },
])('if $blind cannot dial n3, then without the leader $away are away', ({ blind, away }) => {
  for (const health of healthsOf(blind)) expect(health.quorum('n2').away).toEqual(away)
})
