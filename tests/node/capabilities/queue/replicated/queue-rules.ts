// The invariants of the queue, checked from outside: two looks at one group, with some log entries
// between them.
//
// It shares no code with node/capabilities/queue/, and asks the slow and simple way.

export interface SeenMessage {
  readonly position: number
  readonly failures: number
  readonly key?: string | undefined
  readonly state: 'waiting' | 'held' | 'back' | 'later' | 'dead'
  /** Under which it was given out last; 0: never. */
  readonly token: number
  /** The record that it stands in. */
  readonly bundle: number
}

export interface SeenGroup {
  readonly frontier: number
  readonly perKey: number
  readonly messages: readonly SeenMessage[]
}

/** One sentence for each broken rule. */
export function brokenQueueRules(before: SeenGroup, after: SeenGroup): string[] {
  return [
    ...(after.frontier < before.frontier ? [`the frontier fell to ${after.frontier}`] : []),
    ...badPlaces(after),
    ...backFromTheEnd(before, after),
    ...crowdedKeys(before, after),
    ...overtaken(before, after),
  ]
}

/** Given out, and neither done nor dead. */
export function isBegun({ state }: SeenMessage): boolean {
  return state === 'held' || state === 'back' || state === 'later'
}

function badPlaces({ frontier, messages }: SeenGroup): string[] {
  const known = new Set<number>()
  return messages.flatMap(({ position }) => {
    const isTwice = known.has(position)
    known.add(position)
    if (isTwice) return [`message ${position} stands in two records`]
    return position > frontier ? [`message ${position} is after the frontier ${frontier}`] : []
  })
}

function backFromTheEnd(before: SeenGroup, after: SeenGroup): string[] {
  const unfinished = new Set(before.messages.map(({ position }) => position))
  return after.messages
    .filter(({ position }) => position <= before.frontier && !unfinished.has(position))
    .map(({ position }) => `message ${position} was done, and is here again`)
}

/** A lower perKey takes back nothing that has begun. */
function crowdedKeys(before: SeenGroup, after: SeenGroup): string[] {
  const earlier = begunByKey(before)
  return [...begunByKey(after)]
    .filter(([key, begun]) => begun > Math.max(after.perKey, earlier.get(key) ?? 0))
    .map(([key, begun]) => `${begun} messages of ${key} have begun`)
}

function begunByKey({ messages }: SeenGroup): Map<string, number> {
  const begun = new Map<string, number>()
  for (const message of messages) {
    if (message.key === undefined || !isBegun(message)) continue
    begun.set(message.key, (begun.get(message.key) ?? 0) + 1)
  }
  return begun
}

/** Of one key, no message begins while an earlier one waits. */
function overtaken(before: SeenGroup, after: SeenGroup): string[] {
  const known = new Map(before.messages.map((message) => [message.position, message]))
  const hasWaited = ({ position, bundle, state }: SeenMessage) => {
    const earlier = known.get(position)
    return state === 'waiting' && (earlier === undefined || earlier.bundle === bundle)
  }
  const waiting = after.messages.filter((one) => one.key !== undefined && hasWaited(one))
  const hasJustBegun = (message: SeenMessage) => {
    const earlier = known.get(message.position)
    return isBegun(message) && (earlier === undefined || earlier.state === 'waiting')
  }
  return after.messages.filter(hasJustBegun).flatMap(({ position, key }) => {
    const first = waiting.find((one) => one.key === key && one.position < position)
    return first === undefined ? [] : [`message ${position} began before ${first.position}`]
  })
}
