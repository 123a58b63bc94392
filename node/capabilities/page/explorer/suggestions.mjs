// The list of completions under the search field, as a combobox. Enter takes a suggestion only after an
// arrow key has chosen it; otherwise it searches for what was typed.

import { AskError } from '../common/ask.mjs'
import { byId, element, setAttributes } from '../common/dom.mjs'
import { whole } from '../common/format.mjs'
import { queryFor, suggestionsFor, wordAt } from './completion.mjs'

/**
 * @typedef {import('./completion.mjs').Word} Word
 * @typedef {import('./completion.mjs').Suggestion} Suggestion
 * @typedef {(q: string, signal: AbortSignal) => Promise<import('./facets.mjs').Fields>} AskFields
 */

/** The node is asked only when the typing pauses. */
const PAUSE_MS = 120

const field = byId('q', HTMLInputElement)
const list = byId('suggestions', HTMLDivElement)

let shown = /** @type {{ word: Word, suggestions: Suggestion[] } | null} */ (null)
let chosen = -1
/** Also while the suggestions are on their way. */
let isWanted = false
let asking = new AbortController()

/** @param {AskFields} askFields */
export function completeWith(askFields) {
  const suggest = () => {
    close()
    isWanted = true
    const { signal } = asking
    setTimeout(() => signal.aborted || void open(askFields, signal), PAUSE_MS)
  }
  /** @param {number} place */
  const take = (place) => {
    const text = shown?.suggestions[place]?.text
    if (shown === null || text === undefined) return
    const { from, to, name } = shown.word
    const space = name !== null && to === field.value.length ? ' ' : ''
    field.setRangeText(text + space, from, to, 'end')
    if (name === null) suggest()
    else close()
  }
  field.addEventListener('input', (event) => {
    // A paste inserts more than one character.
    const isTyped = event instanceof InputEvent && (event.data?.length ?? 0) <= 1
    const last = field.value.charAt((field.selectionStart ?? 0) - 1)
    if (isTyped && last.trim() !== '') suggest()
    else close()
  })
  field.addEventListener('keydown', (key) => {
    const count = shown?.suggestions.length ?? 0
    if (key.isComposing) return
    if (key.key === 'ArrowDown' && count === 0) suggest()
    else if (key.key === 'ArrowDown') choose((chosen + 1) % count)
    else if (key.key === 'ArrowUp' && count > 0) choose((Math.max(chosen, 0) + count - 1) % count)
    else if ((key.key === 'Enter' || key.key === 'Tab') && chosen !== -1) take(chosen)
    else if (key.key === 'Escape' && isWanted) close()
    else return close()
    key.preventDefault()
  })
  for (const type of ['blur', 'pointerdown']) field.addEventListener(type, close)
  // The field keeps the focus.
  list.addEventListener('mousedown', (mouse) => mouse.preventDefault())
  list.addEventListener('click', ({ target }) =>
    take([...list.children].findIndex((option) => option.contains(/** @type {Node} */ (target)))),
  )
}

/**
 * @param {AskFields} askFields
 * @param {AbortSignal} signal
 */
async function open(askFields, signal) {
  const word = wordAt(field.value, field.selectionStart ?? 0)
  if (word === null) return
  const known = await askFields(queryFor(word), signal).catch((error) => {
    // The search itself will show what is wrong.
    if (!(error instanceof AskError)) throw error
  })
  const suggestions = suggestionsFor(word, known?.fields ?? [])
  if (signal.aborted || suggestions.length === 0) return
  shown = { word, suggestions }
  const options = suggestions.map(({ text, count }, place) => {
    const number = count === null ? '' : `${known?.sampled ? '≈' : ''}${whole(count)}`
    const parts = [
      element('bdi', { class: 'name' }, text),
      ' ',
      element('span', { class: 'count' }, number),
    ]
    return element('div', { id: `suggestion-${place}`, role: 'option' }, ...parts)
  })
  list.replaceChildren(...options)
  choose(-1)
}

function close() {
  asking.abort()
  asking = new AbortController()
  isWanted = false
  shown = null
  list.replaceChildren()
  choose(-1)
}

/** @param {number} place */
function choose(place) {
  chosen = place
  list.hidden = shown === null
  for (const [at, option] of [...list.children].entries()) {
    setAttributes(option, { 'aria-selected': String(at === place) })
  }
  setAttributes(field, {
    'aria-expanded': String(shown !== null),
    'aria-activedescendant': list.children[place]?.id,
  })
}
