// Nodes replay the logs of all releases, and reach the state that the release had. A changed replay rule would
// fork a cluster whose nodes have applied different parts of such a log.
//
// In replay.json, `answers` are those of the release itself. `digests` and `rebuilt` are those of 0.8, or of a later
// release itself, at the end of the log, with the store and from the first entry.

import { execFile } from 'node:child_process'
import { globSync, readFileSync, rmSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { NEWEST_LOG_FORMAT } from '../../node/machine/formats/log-format.ts'
import { test } from '../fixture.ts'
import { drawn } from '../volume.ts'
import { answersOf } from './answers.ts'
import { call } from './content.ts'
import { fileOf, ROOT, unpack } from './releases.ts'
import { replayed } from './replayed.ts'

const LOGS = globSync('*/replay.json', { cwd: import.meta.dirname })
  .map(path.dirname)
  .sort()
  .flatMap((release) =>
    JSON.parse(readFileSync(fileOf(release, 'replay.json'), 'utf8')).map((log) => ({
      ...log,
      release,
      name: [release, log.archive, log.folder ?? ''].join(' ').trim(),
    })),
  )

const sekali = (url: string, ...args: string[]) =>
  promisify(execFile)(process.execPath, [`${ROOT}/cluster/sekali.mjs`, ...args, '--nodes', url])

function unpacked({ release, archive, folder = '.', members, env }, directory: string) {
  unpack(release, archive, directory)
  rmSync(path.join(directory, 'files'), { recursive: true, force: true })
  const data = path.join(directory, folder)
  return { data, count: members.length, ids: members, env, isStarted: false }
}

test.for(LOGS.filter(({ rebuilt }) => rebuilt))(
  '$name: an empty store reaches the same digests',
  async (log, { expect, directory }) => {
    const { data } = unpacked(log, directory)

    expect(await replayed(ROOT, path.join(data, 'n1', 'log'))).toEqual(log.rebuilt)
  },
)

// A rescue applies the log and adds nothing, so even the digest of the records is fixed.
test.for(
  drawn(
    LOGS.filter(({ digests }) => digests),
    2,
  ),
)('$name: a rescue replays and backs up', async (log, { expect, directory, newCluster }) => {
  const cluster = await newCluster(unpacked(log, directory))
  const url = cluster.url(log.members[0])

  cluster.start(log.members[0], { RESCUE: 'on' })

  await expect.poll(() => call(`${url}/stats`), { timeout: 60_000 }).toMatchObject(log.digests)
  const { stdout } = await sekali(
    url,
    'backup',
    path.join(directory, 'saved'),
    '--local',
    ...(log.env?.SHARD ? ['--shard', log.env.SHARD[0]] : []),
    '--check',
  )
  expect(stdout).toContain(log.digests.last_position.toLocaleString('en-US'))
})

test.for(LOGS.filter(({ answers }) => answers))(
  '$name: the cluster gives the same answers, and can replace a dead member',
  async (log, { expect, directory, newCluster }) => {
    const cluster = await newCluster(unpacked(log, directory))
    const dead = log.members.length > 1 ? log.members[1] : null
    const living = log.members.filter((id) => id !== dead)
    const url = cluster.url(living[0])

    for (const id of living) cluster.start(id)

    const readiness = async () => (await fetch(`${url}/readyz`)).status
    await expect.poll(readiness, { timeout: 60_000 }).toBe(200)
    expect((await call(`${url}/cluster`)).log_format).toBeGreaterThanOrEqual(NEWEST_LOG_FORMAT - 1)
    const answers = await answersOf(url, Object.keys(log.answers.cache ?? {}))
    expect(answers).toMatchObject(log.answers)
    if (dead === null) return
    await sekali(url, 'members', 'remove', dead)
    const { members } = await call(`${url}/cluster`)
    expect(members.map(({ node_id }) => node_id)).toEqual(living)
  },
)
