// How much a test does. Every file runs at the small volume unless TEST_VOLUME=full. The small volume
// asserts nothing about speed, so that it passes on a busy machine.

const { TEST_VOLUME = 'small' } = process.env
if (!['small', 'full'].includes(TEST_VOLUME))
  throw new Error(`TEST_VOLUME must be small or full, not "${TEST_VOLUME}"`)

export const IS_FULL = TEST_VOLUME === 'full'

export const volume = <Amount>(small: Amount, full: Amount): Amount => (IS_FULL ? full : small)

/** The rows of a table: at the small volume only the named ones, and always in the table's order. */
export function rowsOf<Row>(table: Readonly<Record<string, Row>>, small: readonly string[]) {
  for (const name of small) if (!(name in table)) throw new Error(`there is no row "${name}"`)
  return Object.entries(table).filter(([name]) => IS_FULL || small.includes(name))
}
