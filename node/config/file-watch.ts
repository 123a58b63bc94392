// Reads settings files again when they change, so that a change needs no restart of the node. If
// the new content of a file has a mistake, the node keeps the old settings.

import { unwatchFile, watchFile } from 'node:fs'
import type { Log } from '../util/log.ts'

/** Some containers do not report changes of files. So the node checks its files every second. */
const LOOK_MS = 1_000
const RETRY_MS = 10_000

export class FileWatch {
  readonly #log: Pick<Log, 'info' | 'error'>
  readonly #current = new Map<string, boolean>()
  readonly #stops: (() => void)[] = []

  constructor(log: Pick<Log, 'info' | 'error'>) {
    this.#log = log
  }

  /** Maps each setting, such as CLIENTS_FILE, to true if its file is valid. */
  get current(): ReadonlyMap<string, boolean> {
    return this.#current
  }

  add(variable: string, path: string, read: () => Promise<void>): void {
    const onChange = async (isRetry = false): Promise<void> => {
      try {
        await read()
        this.#current.set(variable, true)
        this.#log.info('a settings file is in force', { variable })
      } catch (error) {
        if (isRetry) return
        this.#current.set(variable, false)
        for (const fault of (error as Error).message.split('\n')) {
          this.#log.error('a settings file has a fault; the old settings stay in force', {
            variable,
            fault,
          })
        }
      }
    }
    const listener = () => void onChange()
    watchFile(path, { interval: LOOK_MS, persistent: false }, listener)
    this.#stops.push(() => unwatchFile(path, listener))
    // A certificate becomes valid without a change of its file.
    const retry = () => this.#current.get(variable) === false && onChange(true)
    const timer = setInterval(retry, RETRY_MS).unref()
    this.#stops.push(() => clearInterval(timer))
    // Read the file again now, because it may have changed before `watchFile` began.
    listener()
  }

  close(): void {
    for (const stop of this.#stops) stop()
  }
}
