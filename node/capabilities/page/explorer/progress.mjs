// Says in words what a search has found, how far it has come, and why it has failed.

import { counted, span, timeRange, whole } from '../common/format.mjs'
import { troubleText } from '../common/trouble.mjs'

/**
 * @typedef {import('./search.mjs').Search} Search
 * @typedef {import('../common/ask.mjs').AskError} AskError
 */

/** @param {Search} search */
export function totalText({ tally, lastPosition, countedTo, split, patterns }) {
  if (tally === null || lastPosition === null) return { total: '', range: '' }
  const lacking = split || patterns ? ' that no group or pattern counts' : ''
  const later = tally.later === 0 ? '' : `, with ${whole(tally.later)} from the future${lacking}`
  return {
    total: `${counted(tally.total, 'event')}${countedTo > 0 ? ' so far' : ''}`,
    range: `${timeRange(tally.sinceMs, tally.untilMs)}${later}`,
  }
}

/**
 * @param {Search} search
 * @returns {{ share: number, isDone: boolean, text: string }} `share` is that of the counts
 */
export function progressOf(search) {
  const { lastPosition, countedTo, wantsRows, fault, isSettled, isRunning, tookMs } = search
  const positions = counted(lastPosition ?? 0, 'position')
  if (isSettled && fault !== null) return { share: 1, isDone: true, text: '' }
  if (isSettled && !wantsRows) {
    return { share: 1, isDone: true, text: `Searched ${positions} in ${span(tookMs)}.` }
  }
  if (lastPosition === null || countedTo === 0) {
    const text = isRunning ? 'Searching …' : search.tally === null ? '' : 'Stopped.'
    return { share: countedTo === 0 ? 1 : 0, isDone: false, text }
  }
  const reached = Math.min(countedTo, lastPosition)
  const share = (lastPosition - reached) / lastPosition
  const part = `${Math.floor(100 * share)} % of ${positions}, back to ${whole(reached)}`
  const text = isRunning ? `Searched ${part} …` : `Stopped after ${part}.`
  return { share, isDone: false, text }
}

/** @param {Search} search */
export function listedText({ listing: { rows, dropped, isComplete }, query: { order } }) {
  if (rows.length === 0) return ''
  const [first, further] = order === 'asc' ? ['oldest', 'newer'] : ['newest', 'older']
  const gone = dropped === 0 ? '' : `, after the ${first} ${counted(dropped, 'event')}`
  const end = isComplete ? ` There are no ${further} ones.` : ''
  return `${counted(rows.length, 'event')} listed${gone}.${end}`
}

/**
 * @param {AskError} error
 * @param {boolean} isRetried
 */
export function errorText(error, isRetried) {
  if (error.status === 403) return `${error.message} Enter a topic that you may read.`
  if (error.status === 431) return 'The query is too long for a URL. Shorten it.'
  return troubleText(error, isRetried)
}
