// The small files in which `ship` and `publish` remember what they have read. They hold no text of a log.

import { hash } from 'node:crypto'
import {
  closeSync,
  constants,
  fstatSync,
  mkdirSync,
  openSync,
  readFileSync,
  writeFileSync,
} from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { replaceFile } from '../../commands/common/durable.ts'
import { orElse } from './listing.ts'

/** A user without an entry in /etc/passwd may have no home. */
export function stateDirectory(): string {
  const { XDG_STATE_HOME } = process.env
  return path.resolve(
    XDG_STATE_HOME || path.join(orElse(path.sep, os.homedir), '.local', 'state'),
    'sekali',
    'published',
  )
}

export const nameFor = (...parts: readonly unknown[]): string =>
  hash('sha256', parts.join('\n')).slice(0, 32)

/** Null if the file is missing or damaged. */
export function recall<Value>(file: string): Value | null {
  return orElse(null, () => {
    const [checksum, json = ''] = readFileSync(file, 'utf8').split('\n')
    if (checksum !== nameFor(json)) return null
    return JSON.parse(json, (key, value) => (key.endsWith('Ns') ? BigInt(value) : value))
  })
}

/** Returns what the user must know if that fails. `isDurable`: it is synced, at the cost of milliseconds. */
export function remember(file: string, value: object, isDurable: boolean): string | null {
  const json = JSON.stringify(value, (_, inner) =>
    typeof inner === 'bigint' ? String(inner) : inner,
  )
  const text = `${nameFor(json)}\n${json}\n`
  try {
    mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 })
    if (isDurable) replaceFile(file, text)
    else overwrite(file, text)
    return null
  } catch (error) {
    return cannotRemember((error as NodeJS.ErrnoException).code)
  }
}

/** With one write, which no kill can tear. A rename or a truncation would make ext4 wait for the disk. */
export function overwrite(file: string, text: string): void {
  const descriptor = openSync(file, constants.O_WRONLY | constants.O_CREAT)
  try {
    const spare = fstatSync(descriptor).size - Buffer.byteLength(text)
    writeFileSync(descriptor, text + ' '.repeat(Math.max(0, spare)))
  } finally {
    closeSync(descriptor)
  }
}

export const cannotRemember = (cause: string | undefined): string =>
  `${stateDirectory()} cannot be written (${cause}). So the first lines of a new file may be taken for ` +
  'duplicates, and a restart may miss a rotated file or store it twice. ' +
  (descriptorAdvice(cause) ?? 'Set XDG_STATE_HOME to another directory')

/** Undefined unless the cause is a lack of file descriptors. */
export function descriptorAdvice(cause: string | undefined): string | undefined {
  if (cause === 'ENFILE') return "Raise the system's limit of open files"
  if (cause === 'EMFILE')
    return 'Raise the limit of open files (ulimit -n, or LimitNOFILE in systemd)'
  return undefined
}
