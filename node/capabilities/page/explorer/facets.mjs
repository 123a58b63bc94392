// The fields of the matches and their commonest values, added up from the responses of GET /fields.

/**
 * @typedef {import('../../../../client/contract/api/search.ts').Fields} Fields
 * @typedef {Fields['fields'][number]} Facet
 */

export class Facets {
  /** The commonest first, and so are the values of each. */
  fields = /** @type {Facet[]} */ ([])
  isSampled = false
  /** Undefined before the first response, and null after the last. */
  next = /** @type {string | null | undefined} */ (undefined)

  /** @param {Fields} response */
  add({ fields, sampled, next }) {
    // Each response has only its own commonest values.
    this.isSampled ||= sampled || (this.fields.length > 0 && fields.length > 0)
    this.next = next
    const byName = Map.groupBy([...this.fields, ...fields], ({ name }) => name)
    this.fields = summed(byName, (name, parts) => {
      const all = parts.flatMap(({ values }) => values)
      const byValue = Map.groupBy(all, ({ value }) => value)
      return { name, values: summed(byValue, (value) => ({ value })) }
    })
  }
}

/**
 * @template {{ count: number }} Part
 * @template Rest
 * @param {Map<string, Part[]>} groups
 * @param {(key: string, parts: Part[]) => Rest} rest
 */
function summed(groups, rest) {
  const sums = [...groups].map(([key, parts]) => ({
    ...rest(key, parts),
    count: parts.reduce((sum, { count }) => sum + count, 0),
  }))
  return sums.sort((one, other) => other.count - one.count)
}
