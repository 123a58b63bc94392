// Measures how long `sekali backup` needs for half a million events, and then for 1,000 new ones.
// Two more lines show how much a backup slows publishers down.

import { execFile } from 'node:child_process'
import { readdirSync, rmSync, statSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { commandFile } from '../../../commands/common/command-file.ts'
import { fillUpTo, publishing } from '../load.ts'
import { measure } from '../measure.ts'
import type { Line } from '../results.ts'
import type { Bench } from '../types.ts'

const STORED = 500_000
const NEW = 1_000
const PUBLISHING = { inFlight: 128, rate: 300, events: 10 }
const PUBLISH_MS_MAX = 10_000
const MB = 1_000_000

const run = promisify(execFile)

export async function backup(bench: Bench): Promise<Line[]> {
  const { cluster, directory, options, sent, tell } = bench
  const folder = path.join(directory, 'backup')
  /** In a process of its own, so that it takes no time from the one that sends the events. */
  const save = async (): Promise<number> => {
    const startMs = performance.now()
    const nodes = ['--nodes', cluster.urls.join(',')]
    await run(process.execPath, [commandFile('backup'), folder, ...nodes])
    return (performance.now() - startMs) / 1_000
  }
  await fillUpTo(bench, options.events || STORED)
  tell('saving all events')
  const stored = sent.lastPosition
  const all = await save()
  const sizes = readdirSync(folder).map((name) => statSync(path.join(folder, name)).size)
  const bytes = sizes.reduce((sum, size) => sum + size)
  const load = publishing(bench, { inFlight: 1, events: NEW })
  await load.run(PUBLISH_MS_MAX, () => sent.lastPosition > stored)
  load.close()
  const onlyNew = await save()

  const before = await measure(bench, 'backup: none', publishing(bench, PUBLISHING))
  let isOver = false
  const saving = (async () => {
    while (!isOver) {
      rmSync(folder, { recursive: true })
      await save()
    }
  })()
  const beside = await measure(bench, 'backup: all the time', publishing(bench, PUBLISHING))
  isOver = true
  await saving
  return [
    {
      label: `backup of ${stored} events`,
      values: {
        'all events': { value: all, unit: 's' },
        speed: { value: bytes / MB / all, unit: 'MB/s' },
        [`${NEW} new events`]: { value: onlyNew, unit: 's' },
      },
    },
    before,
    beside,
  ]
}
