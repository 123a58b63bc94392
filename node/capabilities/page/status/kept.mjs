// Tells whether a topic has logs, and whether a retention rule applies to it.

import { levelOf, messageOf } from '../../../../client/contract/logs/log-record.mjs'

/**
 * @param {string} topic
 * @param {unknown} payload of its newest event
 */
export const hasLogs = (topic, payload) =>
  /^logs(?:[./]|$)/.test(topic) ||
  (messageOf(payload) !== undefined &&
    (levelOf(payload) !== undefined || 'line' in Object(payload)))

/**
 * @param {string} topic
 * @param {readonly { topic: string, except?: string[] | undefined }[]} rules
 */
export const hasRule = (topic, rules) =>
  rules.some(
    (rule) => matches(rule.topic, topic) && !rule.except?.some((one) => matches(one, topic)),
  )

const levelsOf = (/** @type {string} */ text) => text.replace(/^\//, '').split(/[./]/)
const isWildcard = (level = '') => ['*', '**', '>'].includes(level)

/**
 * As TopicPattern does in the node.
 * @param {string} pattern
 * @param {string} topic
 */
function matches(pattern, topic) {
  const [levels, names] = [levelsOf(pattern), levelsOf(topic)]
  if (!levels.some(isWildcard)) return pattern === topic
  const mindsSlash = pattern.startsWith('/') || !isWildcard(levels[0])
  if (mindsSlash && pattern.startsWith('/') !== topic.startsWith('/')) return false
  const [last, more] = [levels.at(-1), names.length - levels.length]
  const fits = last === '**' ? more >= -1 : last === '>' ? more >= 0 : more === 0
  return fits && levels.every((level, place) => isWildcard(level) || level === names[place])
}
