// The command and the page show `discarded` as a state of its own. In the API, it is a flag of the state
// `done`, because programs wait for that state, and clients refuse a state that they do not know.

/** @param {{ state: string, discarded?: boolean | undefined }} status */
export const shownStateOf = ({ state, discarded }) => (discarded ? 'discarded' : state)

/**
 * The parameters that list a shown state.
 * @template {string} State
 * @param {State | 'discarded'} shown
 * @returns {{ state: State | 'done', discarded?: boolean }}
 */
export function listingOf(shown) {
  if (shown === 'discarded') return { state: 'done', discarded: true }
  return shown === 'done' ? { state: 'done', discarded: false } : { state: shown }
}

/**
 * @template {{ done?: number | undefined, discarded?: number | undefined }} Group
 * @param {Group} group
 * @returns {Group} with the counts of the shown states
 */
export const withShownCounts = (group) => ({
  ...group,
  done: Math.max(0, (group.done ?? 0) - (group.discarded ?? 0)),
})
