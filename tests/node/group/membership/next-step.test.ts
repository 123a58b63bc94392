// The steps by which the leader makes the voters follow the wishes.

import { expect, test } from 'vitest'
import { nextStep } from '../../../../node/group/membership/next-step.ts'

/** `1` a voter, `+4` a learner; then `<` it leaves, `~` or `!` it is not sound: it lags, or is dead. */
function seatsOf(text) {
  return text.split(' ').map((word) => ({
    id: word.match(/\d/)[0],
    isVoter: !word.startsWith('+'),
    isLeaving: word.includes('<'),
    isSound: !/[~!]/.test(word),
  }))
}

/** All steps until the cluster rests. Node 1 leads at first. */
function stepsOf(seats, hadPeers = false) {
  const steps = []
  let leader = '1'
  const next = () => {
    const voters = seats.filter(({ isVoter }) => isVoter).length
    hadPeers ||= voters > 1
    const staying = seats.filter(({ isLeaving }) => !isLeaving).length
    if (steps.at(-1)?.startsWith('remove') && staying > 1) expect(voters).toBeGreaterThan(1)
    return nextStep(seats, leader, hadPeers ? 2 : 1)
  }
  for (let step = next(); step !== null; step = next()) {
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
  ['also for a dead one', '1 2 3< +4!', ''],
  ['and so does one of five', '1 2 3 4 5< +6!', ''],
  ['but for no learner that is not its successor', '1 2 3< +4 +5! +6!', 'add 4, remove 3'],
  ['it goes when the operator gives the learner up', '1 2 3< +4<!', 'remove 3'],
  ['three less one is two voters', '1 2 3<', 'remove 3'],
  ['also if the third is dead', '1 2 3<!', 'remove 3'],
  ['two founders stay two beside a dead learner', '1 2 +3!', ''],
  ['of two voters, a lagging one goes after its successor has come', '1 2<~ +3', 'add 3, remove 2'],
  ['two less one is one', '1 2<', 'remove 2'],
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

test('one voter and a learner that were three voters become two voters', () => {
  expect(stepsOf(seatsOf('1 +2'), true)).toBe('add 2')
})

test('from every mix of up to six sound nodes, two or an odd number of staying voters remain', () => {
  const kinds = ['#', '#<', '+#', '+#<']
  let mixes = ['1', '1<']
  for (let id = 2; id <= 6; id++) {
    mixes = mixes.flatMap((mix) => kinds.map((kind) => `${mix} ${kind.replace('#', id)}`))
    for (const mix of mixes) {
      const seats = seatsOf(mix)
      const staying = seats.filter(({ isLeaving }) => !isLeaving).length
      if (staying === 0) continue
      stepsOf(seats, true)
      const voters = seats.filter(({ isVoter }) => isVoter)
      const found = [voters.length, voters.some(({ isLeaving }) => isLeaving)]
      expect(found, mix).toEqual([[1, 2, 3, 3, 5, 5][staying - 1], false])
    }
  }
})
