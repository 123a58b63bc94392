// Restores a folder of backups, and starts a node without sockets on the result.

import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { prepare } from '../../../../node/data-dir/prepare.ts'
import { jobRunner } from '../../../../node/data-dir/restore/jobs.ts'
import type { RestoreOptions } from '../../../../node/data-dir/restore/restore.ts'
import { realFiles } from '../../../../raft/log/files.ts'
import { LogOnDisk } from '../../../../raft/log/log-on-disk.ts'
import { startNode, type TestNode } from '../../harness.ts'

export function newDirectory(): string {
  const directory = mkdtempSync(path.join(tmpdir(), 'sekali-restore-'))
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  return directory
}

export function into(
  dataDir: string,
  from: string | null,
  to: number | null = null,
): RestoreOptions {
  return {
    dataDir,
    stateDirectory: path.join(dataDir, 'state'),
    logOptions: {
      directory: path.join(dataDir, 'log'),
      ...{ nodeId: 'n1', members: ['n1'], fsync: false, files: realFiles },
      ...{ segmentBytes: 64 * 1024, keepBytes: 0 },
      drawStoreId: () => randomBytes(16).toString('hex'),
    },
    ...{ from, to, forgotten: false, shard: null },
    openLinks: () => expect.unreachable('a node alone asks nobody'),
    log: { info: () => {}, warn: () => {} },
  }
}

/** Prepares the directory as a start does. No node catches up here, so its mark goes. */
export async function restoreIfEmpty(options): Promise<void> {
  const { dataDir, from, logOptions, log } = options
  const purpose = {
    ...{ type: 'serve', restoreFrom: from, storeId: logOptions.drawStoreId() },
  }
  try {
    await prepare(dataDir, purpose, { log, run: jobRunner(() => options) })
  } finally {
    rmSync(path.join(dataDir, 'catching-up'), { force: true })
  }
}

/** Starts the node that was restored, as node.ts does. */
export async function started(
  { dataDir, logOptions }: RestoreOptions,
  ofNode = {},
): Promise<TestNode> {
  const log = new LogOnDisk(logOptions)
  const { checkpoint, base, hardState } = await log.load()
  await log.close()
  expect(base).toEqual({ index: checkpoint!.index, term: checkpoint!.term })
  expect(hardState.term).toBeGreaterThanOrEqual(base.term)
  const directory = path.join(dataDir, 'state')
  // The next entry follows the backup, and the new history gets another name than the first one.
  const entries = Array.from({ length: base.index }, (_, place) => ({ index: place + 1 }))
  return startNode({ directory, log: { checkpoint, entries }, random: 0.5, ...ofNode })
}

/** Also lets the scrubber confirm that the records explain all missing content. */
export async function restored(
  from: string,
  more: Partial<RestoreOptions> = {},
  ofNode = {},
): Promise<TestNode> {
  const options = { ...into(newDirectory(), from), ...more }
  await restoreIfEmpty(options)
  const node = await started(options, ofNode)
  while (!(await node.machine.maintenance.scrub()));
  return node
}
