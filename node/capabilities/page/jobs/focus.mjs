// Keeps the keyboard's place when the focused element is replaced or hidden.
//
// The focus never moves to another action, or to a button of another row: a refresh can come just before a key.

import { byId } from '../common/dom.mjs'

/** Call this before a change of the page, and the returned function after it. */
export function noteFocus() {
  const focused = document.activeElement
  if (focused === null) return () => {}
  const row = focused.closest('[data-key]')
  const neighbours = [...(row?.parentElement?.children ?? [])]
  const at = row === null ? 0 : neighbours.indexOf(row)
  const heading = focused.closest('section')?.querySelector('h2')
  return () => {
    if (document.activeElement === focused && isShown(focused)) return
    const nearestFirst = [...neighbours.slice(at), ...neighbours.slice(0, at).reverse()]
    const controls = /** @type {HTMLElement[]} */ ([
      ...(row?.querySelectorAll(focused.tagName) ?? []),
    ])
    const heirs = [
      controls.find((control) => wordsOf(control) === wordsOf(focused)),
      ...nearestFirst.map((neighbour) => neighbour.querySelector('a')),
      heading,
      byId('title', HTMLHeadingElement),
    ]
    heirs.find((heir) => heir && isShown(heir))?.focus({ preventScroll: true })
  }
}

const isShown = (/** @type {Element} */ target) => target.getClientRects().length > 0

/** "Retry 3" and "Retry 2" are the same button. */
const wordsOf = (/** @type {Element} */ control) => control.textContent?.replaceAll(/\P{L}/gu, '')
