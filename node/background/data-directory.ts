// Creates the data directory, and notices when somebody deletes it while the node runs.

import { mkdir, stat } from 'node:fs/promises'

const DIRECTORY_CHECK_MS = 1_000

export async function makeDirectory(directory: string): Promise<void> {
  try {
    await mkdir(directory, { recursive: true, mode: 0o700 })
  } catch (error) {
    // With `recursive`, Node.js says ENOENT for a file system that can only be read. Without, it says
    // EROFS.
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') await mkdir(directory)
    throw error
  }
}

/** Writes to open files still succeed after the directory is deleted, but the data are lost. */
export async function watchDirectory(
  directory: string,
  onFatal: (error: unknown) => void,
): Promise<NodeJS.Timeout> {
  const { ino } = await stat(directory)
  const gone = () => onFatal(new Error(`the data directory ${directory} was removed or replaced`))
  return setInterval(() => {
    stat(directory).then((now) => {
      if (now.ino !== ino) gone()
    }, gone)
  }, DIRECTORY_CHECK_MS)
}
