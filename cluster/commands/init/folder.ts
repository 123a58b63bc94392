// Reads the folder of an existing cluster. Its machines are the subfolders n1, n2, and so on.

import { createPrivateKey, X509Certificate } from 'node:crypto'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { CommandError } from '../common/args.ts'
import { FileLock } from '../common/file-lock.ts'
import type { Authority } from './authority.ts'
import { type Machine, machineIn } from './machines.ts'

/** The folders of removed machines stay in here, because their ids must never be given out again. */
export const REMOVED = 'removed'

/** Runs `change` while no other `sekali init` changes the folder. */
export async function withMachines<Result>(
  dir: string,
  change: (machines: readonly Machine[]) => Promise<Result>,
): Promise<Result> {
  if (idsIn(dir).length === 0) {
    throw new CommandError(`${dir} is not a folder that \`sekali init DIR --hosts\` has written`)
  }
  const lock = FileLock.take(dir, 'init')
  try {
    return await change(
      idsIn(dir).map((id) => {
        const file = path.join(dir, id, 'settings')
        return machineIn(id, readFileSync(file, 'utf8'), file)
      }),
    )
  } finally {
    lock.release()
  }
}

/** In the order of their numbers. */
export function idsIn(dir: string): string[] {
  const names = existsSync(dir) ? readdirSync(dir) : []
  return names.filter((name) => /^n[1-9]\d*$/.test(name)).sort((a, b) => numberOf(a) - numberOf(b))
}

export const numberOf = (id: string): number => Number(id.slice(1))

/** Throws unless it can issue certificates that clients accept. */
export function authorityIn(dir: string, now: Date): Authority {
  const certificate = readPem(path.join(dir, 'ca.pem'), (text) => new X509Certificate(text))
  const key = readPem(path.join(dir, 'ca.key'), createPrivateKey)
  if (!certificate.parsed.checkPrivateKey(key.parsed)) {
    throw new CommandError(`in ${dir}, ca.key is not the key of ca.pem`)
  }
  if (certificate.parsed.validToDate <= now) {
    throw new CommandError(
      `${dir}/ca.pem has expired. Move it and ca.key away, and --renew creates a new CA`,
    )
  }
  return { certificate: certificate.text, key: key.text }
}

export function readPem<Parsed>(file: string, parse: (text: string) => Parsed) {
  const text = readFileSync(file, 'utf8')
  try {
    return { text, parsed: parse(text) }
  } catch (error) {
    throw new CommandError(`${file} is damaged: ${(error as Error).message}`)
  }
}
