// A group is identified by its topic and its name. So a worker whose pattern was edited would get a new group,
// and repeat the jobs of its old one.

import { TopicPattern } from '../../../util/topic-pattern.ts'
import type { Group } from './group.ts'
import type { SetUp } from './ops.ts'

/** Says why this group, which does not exist, must not be created. Null if it may. */
export function overlapOf(
  { topic, group, allowsOverlap }: Pick<SetUp, 'topic' | 'group' | 'allowsOverlap'>,
  groups: Iterable<Group>,
): string | null {
  if (allowsOverlap) return null
  const pattern = new TopicPattern(topic)
  const others = Array.from(groups, ({ record }) => record)
    .filter((record) => record.group === group && record.topic !== topic)
    .map((record) => record.topic)
    .filter((other) => pattern.overlaps(new TopicPattern(other)))
  // A node that has loaded its records has the groups in another order.
  const [other] = others.sort()
  if (other === undefined) return null
  return `the topic ${topic} overlaps ${other}, for which the group ${group} already exists. A new group repeats the jobs that the existing one has finished or cancelled. To add topics, give the worker a list of ${other} and new ones that it does not cover. To drop topics, keep ${other} and let the handler skip them. To begin anew, choose another group name, or remove the old group. To create it all the same, set it up with allow_overlap (allowOverlap in TypeScript, --allow-overlap in commands)`
}
