// The invariants of locks, checked from outside: two looks at all places, one before and one after an entry.
//
// It shares no code with node/capabilities/locks/, and asks the slow and simple way.

export interface SeenPlace {
  readonly number: number
  readonly resource: string
  readonly client: string
  readonly mode: 'exclusive' | 'shared'
  readonly state: 'holds' | 'waits' | 'upgrade'
}

type Places = readonly SeenPlace[]

/** One sentence for each broken rule. */
export function brokenLockRules(before: Places, after: Places): string[] {
  return [
    ...badHolders(after),
    ...tokensThatFall(before, after),
    ...idleLines(after),
    ...overtaken(before, after),
    ...ringsIn(after),
  ]
}

const holds = ({ state }: SeenPlace): boolean => state === 'holds'

/** Who cannot have the lock at the same time. */
function conflict(one: SeenPlace, other: SeenPlace): boolean {
  const wantsAlone = one.mode === 'exclusive' || other.mode === 'exclusive'
  return one.resource === other.resource && one.client !== other.client && wantsAlone
}

/** An upgrade goes before all others. */
function standsBefore(one: SeenPlace, other: SeenPlace): boolean {
  const rank = ({ state }: SeenPlace) => ['holds', 'upgrade', 'waits'].indexOf(state)
  return (rank(one) - rank(other) || one.number - other.number) < 0
}

function badHolders(places: Places): string[] {
  const held = places.filter(holds)
  return held.flatMap((one) => {
    const others = held.filter((other) => other !== one && other.resource === one.resource)
    if (others.some((other) => other.client === one.client)) return [`${text(one)} twice`]
    return others.some((other) => conflict(one, other)) ? [`${text(one)}, and not alone`] : []
  })
}

function tokensThatFall(before: Places, after: Places): string[] {
  const highest = Math.max(0, ...before.filter(holds).map(({ number }) => number))
  const known = new Set(before.filter(holds).map(({ number }) => number))
  return after
    .filter((place) => holds(place) && !known.has(place.number) && place.number <= highest)
    .map((place) => `${text(place)} with a token below ${highest}`)
}

/** Nobody waits for a lock that could be given to him. */
function idleLines(places: Places): string[] {
  return places
    .filter((place) => !holds(place))
    .filter((place) => !places.some((other) => blocks(other, place)))
    .map((place) => `${text(place)} for nobody`)
}

function blocks(other: SeenPlace, place: SeenPlace): boolean {
  return conflict(other, place) && standsBefore(other, place)
}

function overtaken(before: Places, after: Places): string[] {
  const known = new Set(before.map(({ number }) => number))
  const waited = new Map(
    before.filter((place) => !holds(place)).map((place) => [key(place), place]),
  )
  const isNew = (place: SeenPlace) => holds(place) && !known.has(place.number)
  return after.filter(isNew).flatMap((winner) => {
    const earlier = waited.get(key(winner))
    const wasReader = before.some((place) => holds(place) && key(place) === key(winner))
    if (wasReader) return [] // an upgrade
    return after
      .filter((loser) => !holds(loser) && known.has(loser.number) && conflict(winner, loser))
      .filter((loser) => earlier === undefined || standsBefore(loser, earlier))
      .map((loser) => `${text(winner)} before ${loser.client}, who came first`)
  })
}

const key = ({ resource, client }: SeenPlace): string => JSON.stringify([resource, client])

function ringsIn(places: Places): string[] {
  const waitsFor = waitsAmong(places)
  const done = new Set<string>()
  const walk = (client: string, trail: readonly string[]): string[] => {
    if (trail.includes(client)) return [`a ring: ${[...trail, client].join(' → ')}`]
    if (done.has(client)) return []
    const found = [...(waitsFor.get(client) ?? [])].flatMap((next) =>
      walk(next, [...trail, client]),
    )
    done.add(client)
    return found
  }
  return [...waitsFor.keys()].flatMap((client) => walk(client, []))
}

/** Client → the clients that it waits for. */
export function waitsAmong(places: Places): Map<string, Set<string>> {
  const waits = new Map<string, Set<string>>()
  for (const place of places.filter((one) => !holds(one))) {
    const blockers = places.filter((other) => blocks(other, place)).map(({ client }) => client)
    waits.set(place.client, new Set([...(waits.get(place.client) ?? []), ...blockers]))
  }
  return waits
}

function text({ client, mode, resource, state }: SeenPlace): string {
  return `${client} ${state} ${mode} ${resource}`
}
