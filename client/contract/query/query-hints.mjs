// Says why a query may have found nothing, for the command and the explorer alike.

import { LEVEL_FIELDS, LEVELS } from '../logs/log-record.mjs'
import { editDistance } from './edit-distance.mjs'
import { FIELDS_LISTED_MAX, pathText, termsOf } from './query.mjs'

const PLACE = /^(?:attributes|resource|data|fields)\./
const VALUES_SHOWN = 3
/** The explorer lists these beside the fields of the payload. */
const ENVELOPE = ['timestamp', 'received_at', 'position']

/**
 * @param {import('./query.mjs').Query} query
 * @param {{ fields: readonly { name: string, values: readonly { value: string }[] }[], sampled: boolean }} known
 * what GET /fields gives without the query
 * @returns {string[]} whole sentences
 */
export function hintsAbout(query, { fields, sampled }) {
  const names = fields.map(({ name }) => name)
  const hints = [...termsOf(query)].flatMap((term) => {
    if (term.isNegated || !('test' in term)) return []
    if (term.type === 'event_id') return 'An id must match whole, and in its case.'
    const path = term.type === 'field' ? term.path : term.type
    const name = names.includes(path) ? path : path.replace(PLACE, '')
    if (name === 'level' && term.test.is !== 'present')
      return `The levels are ${LEVELS.join(', ')}.`
    const field = fields.find((known) => known.name === name)
    if (field === undefined) {
      const isObject = names.some((known) => known.startsWith(`${name}.`))
      return isObject && term.test.is === 'present' ? [] : aboutUnlisted(name, names, sampled)
    }
    const values = field.values.map(({ value }) => value)
    if (term.test.is !== '=' || values.length === 0 || values.includes(term.test.value)) return []
    const nearest = nearestTo(term.test.value, values)
    const shown = (nearest === undefined ? values.slice(0, VALUES_SHOWN) : [nearest]).map((value) =>
      JSON.stringify(value),
    )
    const level = LEVEL_FIELDS.includes(name) ? ' level:error finds a level in any spelling.' : ''
    return `A value must match whole, and in its case. ${pathText(name)} has values such as ${shown.join(', ')}.${level}`
  })
  return [...new Set(hints)]
}

/**
 * @param {string} name
 * @param {readonly string[]} names
 * @param {boolean} isSampled
 */
function aboutUnlisted(name, names, isSampled) {
  if (ENVELOPE.includes(name)) {
    return `${name} is not in the payload. *:"TEXT" also finds the id and the times of an event.`
  }
  const nearest = nearestTo(name, names)
  const advice = nearest === undefined ? '' : ` The nearest is ${pathText(nearest)}.`
  return names.length < FIELDS_LISTED_MAX
    ? `No event${isSampled ? ' in a sample' : ''} has the field ${pathText(name)}.${advice}`
    : `${pathText(name)} is not among the ${FIELDS_LISTED_MAX} commonest fields.${advice}`
}

/**
 * @param {string} wanted
 * @param {readonly string[]} known the commonest first
 */
function nearestTo(wanted, known) {
  if (LEVEL_FIELDS.includes(wanted) && known.includes('level')) return 'level'
  const plain = (/** @type {string} */ text) => text.toLowerCase().replaceAll(/[._-]/g, '')
  const last = (/** @type {string} */ text) => plain(text.slice(text.lastIndexOf('.') + 1))
  const one = plain(wanted)
  let [nearest, least] = [/** @type {string | undefined} */ (undefined), 1 + one.length / 3]
  for (const name of known) {
    const other = plain(name)
    const isPart = last(name) === last(wanted) || other.includes(one) || one.endsWith(other)
    const distance = Math.min(editDistance(one, other), isPart && other.length > 2 ? 1.5 : Infinity)
    if (distance < least) [nearest, least] = [name, distance]
  }
  return nearest
}
