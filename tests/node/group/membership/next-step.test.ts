// The steps by which the leader makes the voters follow the wishes.

import { expect, test } from 'vitest'
import { nextStep } from '../../../../node/group/membership/next-step.ts'

/** `1` a voter, `+4` a learner; then `<` it leaves, `~` it lags, `!` it has long been silent. */
function seatsOf(text) {
  return text.split(' ').map((word) => ({
    id: word.match(/\d/)[0],
    isVoter: !word.startsWith('+'),
    isLeaving: word.includes('<'),
    isSound: !/[~!]/.test(word),
    isAwaited: !word.includes('!'),
  }))
}

/** All steps until the cluster rests. Node 1 leads at first. */
function stepsOf(seats) {
  const steps = []
  let leader = '1'
  for (let step = nextStep(seats, leader); step !== null; step = nextStep(seats, leader)) {
    steps.push(`${step.type} ${step.node}`)
    if (steps.length > 20) throw new Error(`no rest: ${steps}`)
    if (step.type === 'handOver') leader = step.node
    else seats.find(({ id }) => id === step.node).isVoter = step.type === 'add'
  }
  return steps.join(', ')
}

test.each([
  ['one learner beside one voter stays a learner', '1 +2', ''],
  ['one becomes three when both learners have caught up', '1 +2 +3', 'add 2, add 3'],
  ['but not before', '1 +2 +3~', ''],
  ['a fourth node stays a learner, even beside a dead voter', '1 2 3! +4', ''],
  ['it takes the place of a voter that leaves', '1 2 3< +4', 'add 4, remove 3'],
  ['a dead one goes first', '1 2 3<! +4', 'remove 3, add 4'],
  ['a living one waits for it', '1 2 3< +4~', ''],
  ['but not for a silent one', '1 2 3< +4!', 'remove 3, remove 2'],
  ['a leader hands over last', '1< 2 3 +4', 'add 4, handOver 2, remove 1'],
  ['a single node is replaced', '1< +2', 'add 2, handOver 2, remove 1'],
  ['the last voter stays without a successor', '1< +2!', ''],
  ['four voters do not rest', '1 2 3 4 5<', 'remove 5, remove 4'],
  ['and it is a dead one that becomes a learner', '1 2! 3 4', 'remove 2'],
  ['no step gives up the living majority', '1 2< 3!', ''],
  ['dead leavers do not wait for learners', '1 2 3 4<! 5<! +6~ +7~', 'remove 5, remove 4'],
  ['living ones do', '1 2< 3< +4~ +5~', ''],
])('%s', (_, seats, expected) => {
  expect(stepsOf(seatsOf(seats))).toBe(expected)
})

test('from every mix of up to six sound nodes, an odd number of staying voters remains', () => {
  const kinds = ['#', '#<', '+#', '+#<']
  let mixes = ['1', '1<']
  for (let id = 2; id <= 6; id++) {
    mixes = mixes.flatMap((mix) => kinds.map((kind) => `${mix} ${kind.replace('#', id)}`))
    for (const mix of mixes) {
      const seats = seatsOf(mix)
      const staying = seats.filter(({ isLeaving }) => !isLeaving).length
      if (staying === 0) continue
      stepsOf(seats)
      const voters = seats.filter(({ isVoter }) => isVoter)
      const found = [voters.length, voters.some(({ isLeaving }) => isLeaving)]
      expect(found, mix).toEqual([staying % 2 === 0 ? staying - 1 : staying, false])
    }
  }
})
