// Each numeric setting starts a node at both ends of its range, or is refused by its name.

import { rmSync } from 'node:fs'
import { expect } from 'vitest'
import { ConfigError, readConfig } from '../../../node/config/config.ts'
import { LIMITS } from '../../../node/config/limits.ts'
import { variableOf } from '../../../node/config/variables.ts'
import { committed } from '../../cluster/load.ts'
import { test } from '../../fixture.ts'
import { drawn, IS_FULL } from '../../volume.ts'

const MIB = 1024 * 1024
const RANGES = {
  ...Object.fromEntries(
    Object.entries(LIMITS).map(([name, [, ...ends]]) => [variableOf(name), ends]),
  ),
  ...{ SCRUB_DAYS: [0, 365], LOG_FORMAT_MAX: [10, 65_535] },
  DISK_RESERVE_BYTES: [0, Number.MAX_SAFE_INTEGER],
}
const allAt = (end) =>
  Object.fromEntries(Object.entries(RANGES).map(([name, ends]) => [name, ends[end]]))
const textsOf = (env) =>
  Object.fromEntries(Object.entries(env).map(([name, value]) => [name, `${value}`]))

function refusalOf(env) {
  try {
    readConfig({ NODE_ID: 'n1', PEERS: 'n1=http://127.0.0.1:9001', ...textsOf(env) }, () => {})
    return null
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    return error.lines.join()
  }
}

/** It may still wait for peers or for room on its disk, if the settings say so. */
async function expectStart(newCluster, env) {
  const given = { DISK_RESERVE_BYTES: '', ...textsOf(env) }
  const cluster = await newCluster({ count: 1, isStarted: false, env: given })
  cluster.start('n1')
  await expect.poll(() => cluster.clients[0].stats()).toMatchObject({ unique_processed: 0 })
}

test.for(Object.entries(RANGES).flatMap(([name, ends]) => ends.map((value) => [name, value])))(
  '%s=%d',
  async ([name, value], { newCluster }) => {
    const refusal = refusalOf({ [name]: value })
    if (refusal !== null) expect(refusal).toContain(name)
    // The small volume starts nodes only with all ends at once, in the next test.
    else if (IS_FULL) await expectStart(newCluster, { [name]: value })
  },
)

// Many ends are refused alone, because other settings must move with them.
test.for(
  drawn(
    [
      ['low', { ...allAt(0), PENDING_BYTES_MAX: 20 * MIB, PUBLISH_DEADLINE_MS: 80 }],
      [
        'high',
        {
          ...allAt(1),
          ...{ BODY_BYTES_MAX: 25 * MIB, EVENT_BYTES_MAX: 25 * MIB, SUBSCRIBERS_MAX: 999_999 },
          ...{ HEARTBEAT_MS: 7_500, ELECTION_TIMEOUT_MS: 75_000, READY_GRACE_MS: 599_999 },
        },
      ],
    ],
    1,
  ),
)('all settings as %s as their relations allow', ([, env], { newCluster }) =>
  expectStart(newCluster, env),
)

test('a batch that was stored under a higher FRAME_BYTES_MAX still fits a snapshot', async ({
  newCluster,
}) => {
  const cluster = await newCluster({ isStarted: false, env: { LOG_KEEP_BYTES: '0' } })
  const raised = { FRAME_BYTES_MAX: 32 * MIB, SEGMENT_BYTES: 32 * MIB, BODY_BYTES_MAX: 24 * MIB }
  const patient = { ELECTION_TIMEOUT_MS: 2_000, PUBLISH_DEADLINE_MS: 60_000 }
  for (const id of cluster.ids) cluster.start(id, textsOf({ ...raised, ...patient }))
  await cluster.waitForAll()
  const payload = { text: 'x'.repeat(1_000_000) }
  const batch = Array.from({ length: 18 }, (_, n) => ({
    topic: 'large',
    event_id: `${n}`,
    payload,
  }))
  const firstIndex = async (url) =>
    /^sekali_raft_first_index (\d+)/m.exec(await (await fetch(`${url}/metrics`)).text())[1]
  await expect
    .poll(async () => {
      committed(await cluster.clients[0].publish(JSON.stringify(batch)))
      return Promise.all(cluster.urls.map(firstIndex))
    })
    .not.toContain('1')
  await Promise.all(cluster.ids.map((id) => cluster.stop(id)))
  rmSync(cluster.dataDir.nodeDir('n3'), { recursive: true })

  for (const id of cluster.ids) cluster.start(id, textsOf(patient))

  await expect.poll(() => cluster.clients[2].stats()).toMatchObject({ unique_processed: 18 })
})
