// How much a test does, and which cases it draws. The volume is small unless TEST_VOLUME=full. The small volume
// asserts nothing about speed, so that it passes on a busy machine.

import { hash } from 'node:crypto'

const { TEST_VOLUME = 'small', SEED: SEED_TEXT = '1' } = process.env
if (!['small', 'full'].includes(TEST_VOLUME))
  throw new Error(`TEST_VOLUME must be small or full, not "${TEST_VOLUME}"`)
if (!/^\d{1,10}$/.test(SEED_TEXT))
  throw new Error(`SEED must have one to ten digits, not "${SEED_TEXT}"`)

export const IS_FULL = TEST_VOLUME === 'full'

/** CI takes it from the commit. Elsewhere it is fixed, so that a new failure comes from the developer's change. */
export const SEED = Number(SEED_TEXT)

export const volume = <Amount>(small: Amount, full: Amount): Amount => (IS_FULL ? full : small)

/** The rows of a table: at the small volume only the named ones, and always in the table's order. */
export function rowsOf<Row>(table: Readonly<Record<string, Row>>, small: readonly string[]) {
  for (const name of small) if (!(name in table)) throw new Error(`there is no row "${name}"`)
  return Object.entries(table).filter(([name]) => IS_FULL || small.includes(name))
}

/** The rows of a list: at the small volume only `count` of them, which the seed chooses, in the list's order. */
export function drawn<Row>(rows: readonly Row[], count: number): Row[] {
  const lots = rows.map((_, place) => hash('sha256', `${SEED} ${place}`))
  const winners = new Set(lots.toSorted().slice(0, count))
  return rows.filter((_, place) => IS_FULL || winners.has(lots[place]!))
}
