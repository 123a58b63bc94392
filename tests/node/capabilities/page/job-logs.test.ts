// Which lines the link "Logs" of a job finds.

import { expect, test } from 'vitest'
import { deliveryText } from '../../../../client/sdk/work/work-options.ts'
import { logsQuery } from '../../../../node/capabilities/page/common/job.mjs'
import { startNode } from '../../harness.ts'

type Job = Parameters<typeof logsQuery>[0]

const withFields = ({ id, topic, group }: Job) => ({
  job_id: id,
  job_topic: topic,
  job_group: group,
})
const asText = (job: Job) => ({ message: deliveryText({ ...job, deliveries: 1 }, job.group) })

async function found(job: Job, lines: object[]): Promise<object[]> {
  const node = await startNode()
  await node.publish(lines.map((payload, at) => ({ topic: 'logs', event_id: `${at}`, payload })))
  const { body } = await node.request(`/events?${new URLSearchParams({ q: logsQuery(job) })}`)
  return body.events.map(({ payload }) => payload)
}

test.each(['inv-2', '7', '*', 'a*', '>5', 'a OR b', 'a  b', '(a:"b\\', '\\u0041', '//é&#%+😀'])(
  'the job %s has its own lines, and none of a similar job',
  async (id) => {
    const job = { id, topic: 'invoices', group: 'mail er' }
    const ids = [`${id}0`, `x${id}`, id.toUpperCase()].filter((other) => other !== id)
    const others = [
      ...ids.map((id) => ({ ...job, id })),
      { ...job, topic: 'invoices.old' },
      { ...job, group: 'mail er2' },
    ]
    const own = [withFields(job), { job_id: id }, asText(job)]

    expect(await found(job, [...own, ...others.map(withFields), ...others.map(asText)])).toEqual(
      own,
    )
  },
)

test.each(['a', '"', '😀'])('the longest names of %s fit into a query', async (character) => {
  const name = character.repeat(255)
  const job = { id: name, topic: name, group: name }

  expect(await found(job, [withFields(job), { job_id: character }])).toEqual([withFields(job)])
})
