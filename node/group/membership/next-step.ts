// The policy of the reconciler: which single change brings the voters nearer to the wishes.
//
// A leaving voter keeps its place until a successor has it, however long that takes. While two
// members stay, the voters never fall below two, so that each commit is on two disks.

import { votersFor } from '../../../client/contract/api/members.ts'

export interface Seat {
  readonly id: string
  readonly isVoter: boolean
  readonly isLeaving: boolean
  /** It is healthy, and has all that was committed a moment ago. A learner is also ready. */
  readonly isSound: boolean
}

export interface Step {
  readonly type: 'add' | 'remove' | 'handOver'
  readonly node: string
}

/** With fewer voters, no node may fail. */
const TOLERANT_VOTERS_MIN = 3

export function nextStep(seats: readonly Seat[], leader: string, votersMin: number): Step | null {
  const voters = seats.filter(({ isVoter }) => isVoter)
  const staying = voters.filter(({ isLeaving }) => !isLeaving)
  const learners = seats.filter(({ isVoter, isLeaving }) => !isVoter && !isLeaving)
  const votersWith = (more: readonly Seat[]) => votersFor(staying.length + more.length, votersMin)

  const sound = learners.filter(({ isSound }) => isSound)
  const leaving = voters.filter(({ isLeaving }) => isLeaving)
  const dead = leaving.filter(({ isSound }) => !isSound)
  if (staying.length < votersWith(sound)) {
    // Beside a dead voter, the majority would need the new one.
    const first = voters.length >= TOLERANT_VOTERS_MIN ? removal(dead, voters, leader) : null
    return first ?? { type: 'add', node: sound[0]!.id }
  }
  if (leaving.length === 0) {
    return staying.length > votersWith(learners) ? removal(voters, voters, leader) : null
  }
  const isPlaceHeld = staying.length < Math.min(votersWith(learners), votersWith(leaving))
  if (isPlaceHeld || staying.length === 0) {
    // A dead voter holds no place where it only raises the majority.
    return voters.length > TOLERANT_VOTERS_MIN ? removal(dead, voters, leader) : null
  }
  if (leaving.some(({ id }) => id !== leader)) return removal(leaving, voters, leader)
  const successor = staying.find(({ isSound }) => isSound)
  return successor === undefined ? null : { type: 'handOver', node: successor.id }
}

/** Takes a voter that is not sound, else the last. The others must have a sound majority. */
function removal(among: readonly Seat[], voters: readonly Seat[], leader: string): Step | null {
  const others = among.filter(({ id }) => id !== leader)
  const seat = others.findLast(({ isSound }) => !isSound) ?? others.at(-1)
  if (seat === undefined) return null
  const left = voters.filter((voter) => voter !== seat)
  const hasMajority = left.filter(({ isSound }) => isSound).length > left.length / 2
  return hasMajority ? { type: 'remove', node: seat.id } : null
}
