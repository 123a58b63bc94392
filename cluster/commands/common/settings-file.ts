// Edits a settings file that running nodes watch, such as CLIENTS_FILE: a JSON object with one list.

import { existsSync, readFileSync, realpathSync } from 'node:fs'
import { basename, dirname, resolve } from 'node:path'
import { CommandError } from './args.ts'
import { replaceFile } from './durable.ts'
import { FileLock, LEASE_MS, LockedError } from './file-lock.ts'
import { say } from './terminal.ts'

export interface SettingsFormat<Item> {
  /** The name of the list in the file. */
  readonly key: string
  /** Throws a `Fault` unless a node would accept the text. Writing the items again changes nothing. */
  readonly parse: (text: string) => readonly Item[]
  readonly Fault: new (...parts: never[]) => Error & { readonly lines: readonly string[] }
  /** The mode of a file that does not exist yet. */
  readonly newMode?: number
}

export class SettingsFile<Item> {
  readonly path: string
  readonly #format: SettingsFormat<Item>

  constructor(path: string, format: SettingsFormat<Item>) {
    this.path = path
    this.#format = format
  }

  read({ mayBeNew = false } = {}): readonly Item[] {
    let text: string
    try {
      text = readFileSync(this.path, 'utf8')
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      if (code === 'ENOENT' && mayBeNew) return []
      throw new CommandError(`${this.path} cannot be read (${code})`)
    }
    return this.#parse(text)
  }

  change(changed: (items: readonly Item[]) => readonly Item[], { mayBeNew = false } = {}): void {
    const { key, newMode } = this.#format
    const isNew = !existsSync(this.path)
    replaceUnderLock(this.path, newMode, () => {
      const text = `${JSON.stringify({ [key]: changed(this.read({ mayBeNew })) }, null, 2)}\n`
      this.#parse(text)
      return text
    })
    say(`${isNew ? 'Created the new file' : 'Changed'} ${resolve(this.path)}`)
  }

  #parse(text: string): readonly Item[] {
    try {
      return this.#format.parse(text)
    } catch (error) {
      if (!(error instanceof this.#format.Fault)) throw error
      throw new CommandError(`${this.path}: ${error.lines.join('; ')}`)
    }
  }
}

/** `changedText` reads the file under the lock, so that concurrent commands keep each other's changes. */
function replaceUnderLock(path: string, newMode: number | undefined, changedText: () => string) {
  let lock: FileLock | undefined
  try {
    const target = existsSync(path) ? realpathSync(path) : path
    lock = FileLock.take(dirname(target), basename(target), { patienceMs: 2 * LEASE_MS })
    const text = changedText()
    if (!lock.isHeld()) throw new LockedError('it has taken the lock over')
    replaceFile(target, text, newMode)
  } catch (error) {
    if (error instanceof LockedError) {
      throw new CommandError(`another command is changing ${path} (${error.message}): try again`)
    }
    const { code } = error as NodeJS.ErrnoException
    throw code === undefined ? error : new CommandError(`${path} cannot be written (${code})`)
  } finally {
    lock?.release()
  }
}
