// Creates and changes the elements of the page. Text is always inserted as text and never as HTML.
// So a topic with a name such as `<script>` does no harm.

/**
 * @typedef {string | number | boolean | null | undefined} Value
 * @typedef {Node | string | null} Child
 */

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Record<string, Value>} [attributes]
 * @param {...Child} children
 * @returns {HTMLElementTagNameMap[Tag]}
 */
export function element(tag, attributes = {}, ...children) {
  const made = document.createElement(tag)
  setAttributes(made, attributes)
  made.append(...children.filter((child) => child !== null))
  return made
}

/**
 * @param {Record<string, Value>} attributes
 * @param {(click: MouseEvent) => void} act
 * @param {...Child} children
 */
export function button(attributes, act, ...children) {
  const made = element('button', { type: 'button', ...attributes }, ...children)
  made.addEventListener('click', act)
  return made
}

/**
 * @param {Element} target
 * @param {Record<string, Value>} attributes
 */
export function setAttributes(target, attributes) {
  for (const [name, value] of Object.entries(attributes)) {
    if (value === false || value === null || value === undefined) target.removeAttribute(name)
    else {
      const text = value === true ? '' : String(value)
      if (target.getAttribute(name) !== text) target.setAttribute(name, text)
    }
  }
}

/**
 * Does not touch an element that already has this text. Otherwise, text that the user has selected
 * would lose its selection, and screen readers would read it again.
 * @param {Element} target
 * @param {string} text
 */
export function setText(target, text) {
  if (target.textContent !== text) target.textContent = text
}

/**
 * @template {Element} T
 * @param {string} id
 * @param {new () => T} type
 * @returns {T}
 */
export function byId(id, type) {
  const found = document.getElementById(id)
  if (!(found instanceof type)) throw new Error(`no ${type.name} #${id}`)
  return found
}

/**
 * Updates a list on the page, so that `parent` has one child for each item, in the same order. A
 * child that already exists is kept. So if the user has opened it, it stays open.
 * @template Item
 * @template {Element} Row
 * @param {Element} parent
 * @param {readonly Item[]} items
 * @param {(item: Item) => string} keyOf
 * @param {(item: Item) => Row} make
 * @param {(row: Row, item: Item) => void} [update]
 */
export function reconcile(parent, items, keyOf, make, update = () => {}) {
  const rows = /** @type {Map<string, Row>} */ (new Map())
  for (const child of parent.children) {
    const row = /** @type {Row} */ (child)
    rows.set(row.getAttribute('data-key') ?? '', row)
  }
  // First, because the rows behind these would otherwise be moved, and lose the focus.
  const keys = new Set(items.map((item) => keyOf(item)))
  for (const [key, row] of rows) if (!keys.has(key)) row.remove()
  const kept = /** @type {Set<Element>} */ (new Set())
  let place = parent.firstElementChild
  for (const item of items) {
    const key = keyOf(item)
    const row = rows.get(key) ?? make(item)
    rows.delete(key)
    row.setAttribute('data-key', key)
    if (row === place) place = place.nextElementSibling
    else parent.insertBefore(row, place)
    kept.add(row)
    update(row, item)
  }
  for (const child of [...parent.children]) if (!kept.has(child)) child.remove()
}
