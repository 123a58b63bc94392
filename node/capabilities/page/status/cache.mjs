// Shows how many values the cache has, and how often a read found a value there. This part of the
// page is hidden until there is a value, because most clusters use no cache.

import { ask, limited } from '../common/ask.mjs'
import { byId, setAttributes, setText } from '../common/dom.mjs'
import { whole } from '../common/format.mjs'

const EVERY_MS = 3_000

const panel = byId('cache-panel', HTMLElement)
const total = byId('cache-total', HTMLParagraphElement)
const note = byId('cache-note', HTMLParagraphElement)

export const refreshCache = limited(EVERY_MS, async () => {
  const metrics = await ask('/metrics', { parse: String })
  show((name) => figureIn(String(metrics), `sekali_cache_${name}`))
})

/** @param {(name: string) => number} figure */
function show(figure) {
  const values = figure('values')
  if (values > 0) setAttributes(panel, { hidden: false })
  setText(total, values === 1 ? '1 value' : `${whole(values)} values`)
  const [hits, misses] = [figure('hits_total'), figure('misses_total')]
  const found = hits + misses === 0 ? 0 : Math.floor((100 * hits) / (hits + misses))
  const delayed = figure('writes_delayed')
  setText(
    note,
    `Copies in the memory of programs: ${whole(figure('copies'))}. ` +
      `Reads at this node that found a value: ${found} %.` +
      (delayed > 0
        ? ` Writes that wait until programs have deleted their copies: ${whole(delayed)}.`
        : ''),
  )
}

/**
 * @param {string} metrics
 * @param {string} name
 */
function figureIn(metrics, name) {
  return Number(new RegExp(`^${name} (\\S+)$`, 'm').exec(metrics)?.[1] ?? 0)
}
