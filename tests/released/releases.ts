// The releases, each with a folder here that is named after its commit. record.ts has written them.

import { execFileSync } from 'node:child_process'
import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'

const ROOT = path.join(import.meta.dirname, '..', '..')

export const fileOf = (release: string, name: string) =>
  path.join(import.meta.dirname, release, name)

/** `kind` is `store` or `backup`. */
export const ARCHIVES = globSync('*/*.tar.xz', { cwd: import.meta.dirname })
  .sort()
  .map((file) => ({ release: path.dirname(file), kind: path.basename(file, '.tar.xz') }))

/** What the release itself has answered. */
export const expectedOf = (release: string) =>
  JSON.parse(readFileSync(fileOf(release, 'expected.json'), 'utf8'))

/** A store becomes the folder `n1` of this directory, and a backup the folder `backup`. */
export function unpack(release: string, kind: string, directory: string): void {
  execFileSync('tar', ['-xf', fileOf(release, `${kind}.tar.xz`), '-C', directory])
}

/** Takes the code of the release from this clone's history, without its dependencies. */
export function checkOut(release: string, directory: string): void {
  const archive = path.join(directory, 'code.tar')
  execFileSync('git', ['archive', '--output', archive, release], { cwd: ROOT })
  execFileSync('tar', ['-xf', archive, '-C', directory])
}
