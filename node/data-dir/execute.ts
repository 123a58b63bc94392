// Carries out steps, and decides nothing. Each step but a copy or a link is durable before the next
// begins, so a power cut leaves no state that a kill could not leave.

import fs from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { Log } from '../util/log.ts'
import type { Job, Step } from './steps.ts'

export type Files = Pick<
  typeof fs,
  'rm' | 'mkdir' | 'rename' | 'writeFile' | 'cp' | 'link' | 'open'
>

export interface Means {
  readonly files?: Files
  readonly log?: Pick<Log, 'info' | 'warn'>
  readonly run?: (job: Job, directory: string) => Promise<void>
}

/** A copied symlink would let the node write to the original. */
const CONTENT = { recursive: true, dereference: true }

export async function execute(
  directory: string,
  steps: readonly Step[],
  means: Means = {},
): Promise<void> {
  const { files = fs } = means
  const at = (path: string): string => join(directory, path)
  const sync = async (...folders: string[]): Promise<void> => {
    for (const folder of new Set(folders)) {
      const handle = await files.open(at(folder), 'r')
      await handle.sync().finally(() => handle.close())
    }
  }
  for (const step of steps) {
    switch (step[0]) {
      case 'remove':
        await files.rm(at(step[1]), { recursive: true, force: true })
        await sync(dirname(step[1]))
        break
      case 'mkdir':
        await files.mkdir(at(step[1]), { recursive: true, mode: 0o700 })
        await sync(dirname(step[1]))
        break
      case 'write':
        await files.writeFile(at(step[1]), step[2], { flush: true })
        await sync(dirname(step[1]))
        break
      case 'rename':
        await files.rename(at(step[1]), at(step[2]))
        await sync(dirname(step[2]), dirname(step[1]))
        break
      case 'sync':
        await sync(step[1])
        break
      case 'copy':
      case 'link': {
        const [from, to] = [at(step[1]), at(step[2])]
        const copy = (): Promise<void> => files.cp(from, to, CONTENT)
        await (step[0] === 'link' ? files.link(from, to).catch(copy) : copy())
        break
      }
      case 'run':
        await means.run!(step[1], directory).catch(async (error) => {
          await execute(directory, step[2] ?? [], means)
          throw error
        })
        break
      default:
        means.log?.[step[0]](step[1], step[2])
    }
  }
}
