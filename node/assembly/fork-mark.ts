// The mark of a store whose history differs from the majority's (peers/dispute.ts). It lies among the
// store's files, so it outlasts a restart and leaves with the store.

import { existsSync, readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { realFiles, syncDirectory } from '../../raft/log/files.ts'

const MARK = 'diverged-from'

export function markedFork(storeDirectory: string): string | null {
  const mark = join(storeDirectory, MARK)
  return existsSync(mark) ? readFileSync(mark, 'utf8') || 'the majority' : null
}

export async function markFork(storeDirectory: string, peer: string): Promise<void> {
  await writeFile(join(storeDirectory, MARK), peer, { flush: true })
  await syncDirectory(realFiles, storeDirectory)
}
