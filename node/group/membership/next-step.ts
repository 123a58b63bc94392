// The policy of the reconciler: which single change brings the voters nearer to the wishes.

export interface Seat {
  readonly id: string
  readonly isVoter: boolean
  readonly isLeaving: boolean
  /** It has all that was committed a moment ago; a voter also counts, a learner is also ready. */
  readonly isSound: boolean
  /** It has answered lately, so it is worth waiting for. */
  readonly isAwaited: boolean
}

export interface Step {
  readonly type: 'add' | 'remove' | 'handOver'
  readonly node: string
}

/** With fewer voters, no node may fail. */
const TOLERANT_VOTERS_MIN = 3

/** An even number of voters survives no more failures than the odd number below it. */
const oddUpTo = (count: number): number => (count % 2 === 0 ? count - 1 : count)

export function nextStep(seats: readonly Seat[], leader: string): Step | null {
  const voters = seats.filter(({ isVoter }) => isVoter)
  const staying = voters.filter(({ isLeaving }) => !isLeaving)
  const learners = seats.filter(({ isVoter, isLeaving }) => !isVoter && !isLeaving)
  const wouldGrowWith = (more: readonly Seat[]) =>
    staying.length < oddUpTo(staying.length + more.length)

  const sound = learners.filter(({ isSound }) => isSound)
  const leaving = voters.filter(({ isLeaving }) => isLeaving)
  const dead = leaving.filter(({ isSound }) => !isSound)
  // Beside a dead voter, the majority would need the new one.
  if (wouldGrowWith(sound))
    return removal(dead, voters, leader) ?? { type: 'add', node: sound[0]!.id }
  if (staying.length === 0) return null

  if (wouldGrowWith(learners.filter(({ isAwaited }) => isAwaited))) {
    // Leaving voters hold their place for the learners, unless they only raise the majority.
    return voters.length > TOLERANT_VOTERS_MIN ? removal(dead, voters, leader) : null
  }
  if (leaving.length === 0) return staying.length % 2 === 0 ? removal(voters, voters, leader) : null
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
