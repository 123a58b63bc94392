// The series of a scrape, with their names and labels.

import { STATISTICS } from '../../../../client/contract/api/search.ts'
import { Groups } from '../../../../client/contract/query/groups.mjs'
import { patternOf, shortened } from '../../../../client/contract/query/patterns.mjs'
import { fieldAtStartOf } from '../../../../client/contract/query/query.mjs'
import { by as byLabel, gauge, type Metrics } from '../../../front/metrics/family.ts'
import type { AggregationQuery } from '../../../machine/queries/aggregation.ts'
import type { ArrivalByTopic } from './arrivals.ts'

export function gaugesOf(
  { by, of, mask }: Pick<AggregationQuery, 'by' | 'of' | 'mask'>,
  counted: Groups,
  arrivals: ArrivalByTopic,
): Metrics {
  const groups = new Groups(1, of !== undefined, Number.POSITIVE_INFINITY)
  if (by === undefined) groups.of('')
  if (by === 'topic')
    for (const topic of arrivals.keys()) groups.of(mask ? patternOf(topic) : shortened(topic))
  // To Prometheus, an empty label and a missing one are the same series.
  for (const [value, group] of counted.byValue) groups.of(value ?? '').merge(group.toJSON())
  const label = by && labelOf(by)
  const series = [...groups.byValue].map(([value, group]) => ({
    labels: label ? { [label]: value! } : {},
    ...group.toJSON(),
  }))
  return {
    sekali_search_events: gauge('Matching events whose timestamps are in the window.', () =>
      series.map(({ labels, count }) => ({ labels, value: count })),
    ),
    ...(of !== undefined && {
      sekali_search_value: gauge('Statistics of the numeric field of these events.', () =>
        series.flatMap((one) =>
          STATISTICS.filter((statistic) => one[statistic] !== null).map((statistic) => ({
            labels: { ...one.labels, statistic },
            value: one[statistic]!,
          })),
        ),
      ),
    }),
    sekali_search_last_arrival_timestamp_seconds: gauge(
      'When the newest event of the topic was received, whether it matches or not.',
      () => byLabel('topic', arrivals, ([topic, last]) => [topic, last && last.ms / 1_000]),
    ),
    sekali_search_last_delay_seconds: gauge(
      'How long after its timestamp that event was received. Hours point to a wrong time zone.',
      () => byLabel('topic', arrivals, ([topic, last]) => [topic, last && last.delayMs / 1_000]),
    ),
  }
}

function labelOf(field: string): string {
  const name = fieldAtStartOf(field)!.name.replaceAll(/\W/g, '_')
  const isFree = /^[a-z]/i.test(name) && !['le', 'quantile', 'statistic'].includes(name)
  return isFree ? name : `field_${name}`
}
