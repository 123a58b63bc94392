// The rules for the name of a topic. `.` and `/` separate its levels, and one `/` may stand at the
// beginning. No level may be `*`, `**` or `>`, because these have a meaning in patterns.

const DOT = 0x2e
const SLASH = 0x2f
const STAR = 0x2a
const GREATER = 0x3e

export function topicFault(topic: Uint8Array, start = 0, end = topic.length): string | null {
  let levelStart = start < end && topic[start] === SLASH ? start + 1 : start
  for (let at = levelStart; at <= end; at++) {
    if (at < end && topic[at] !== DOT && topic[at] !== SLASH) continue

    const size = at - levelStart
    const first = topic[levelStart]
    if (size === 0) return 'has an empty level'
    if (size === 1 && first === GREATER) return 'has the level ">", which stands for a pattern'
    if (first === STAR && (size === 1 || (size === 2 && topic[levelStart + 1] === STAR))) {
      return 'has a level of stars, which stands for a pattern'
    }
    levelStart = at + 1
  }
  return null
}
