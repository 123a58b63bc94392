// The parameter `q` of a search: terms that must all hold, by the reading of log-record.mjs.
//
//   level:error   level:>=warn   host:web-1   host:"web 1"

import { FILTERS_MAX } from './limits.ts'
import { LEVELS, type Level, levelNamed } from './log-record.mjs'

export type Term =
  | { readonly type: 'level'; readonly levels: readonly Level[] }
  | { readonly type: 'host'; readonly host: string }

const TERM = /(level|host):(?:"([^"]+)"|([^\s"]+))(?:\s+|$)/y
const COMPARISON = /^(<?)(>?)(=?)([a-z]+)$/i

/** The terms, or what is wrong with the text, as the rest of a sentence about it. */
export function parseQuery(text: string): Term[] | string {
  const terms: Term[] = []
  TERM.lastIndex = text.length - text.trimStart().length
  do {
    const place = `at character ${TERM.lastIndex + 1}`
    const [, name, quoted, bare] = TERM.exec(text) ?? []
    const value = quoted ?? bare
    if (value === undefined) return `needs level:error, level:>=warn or host:NAME ${place}`
    const term = name === 'host' ? ({ type: name, host: value } as const) : levelTerm(value)
    if (term === null) return `needs one of the levels ${LEVELS.join(', ')} ${place}`
    if (terms.push(term) > FILTERS_MAX) return `has more than ${FILTERS_MAX} terms`
  } while (TERM.lastIndex < text.length)
  return terms
}

function levelTerm(value: string): Term | null {
  const [, below, above, orEqual, word] = COMPARISON.exec(value) ?? []
  const level = levelNamed(word)
  if (level === undefined || (below && above)) return null
  const rank = LEVELS.indexOf(level)
  const isWanted = (other: number) =>
    other === rank ? orEqual || !(below || above) : other < rank ? below : above
  return { type: 'level', levels: LEVELS.filter((_, other) => isWanted(other)) }
}
