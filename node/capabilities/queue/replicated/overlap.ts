// A group is identified by its topic and its name. So a worker whose pattern was edited would get a new group,
// and repeat the jobs of its old one.

import { TopicPattern } from '../../../util/topic-pattern.ts'
import type { Group } from './group.ts'
import type { SetUp } from './ops.ts'

/** Says why this group, which does not exist, must not be created. Null if it may. It names only a topic that passes `maySee`. */
export function overlapOf(
  { topic, group, allowsOverlap }: Pick<SetUp, 'topic' | 'group' | 'allowsOverlap'>,
  groups: Iterable<Group>,
  maySee: (topic: string) => boolean,
): string | null {
  if (allowsOverlap) return null
  const pattern = new TopicPattern(topic)
  const others = Array.from(groups, ({ record }) => record)
    .filter((record) => record.group === group && record.topic !== topic)
    .map((record) => record.topic)
    .filter((other) => pattern.overlaps(new TopicPattern(other)))
  if (others.length === 0) return null
  // A node that has loaded its records has the groups in another order.
  const [other = 'its topic'] = others.filter(maySee).sort()
  return `choose another group name, or remove the old group ${group} with \`sekali queue remove\`: ${topic} overlaps ${other}, so a new group would repeat its jobs. To keep its progress, give the worker a list of ${other} and new topics. To have both groups, send allow_overlap to PUT /queue/groups (--allow-overlap in commands)`
}
