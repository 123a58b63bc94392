// The releases, each with a folder here that is named after its commit. record.ts has written them.

import { execFileSync } from 'node:child_process'
import { globSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { gunzipSync, gzipSync } from 'node:zlib'
import type { Document } from './api/openapi.ts'
import type { Schema } from './api/schemas.ts'

export const ROOT = path.join(import.meta.dirname, '..', '..')

/** The release whose programs keep working, and with whose nodes today's clients work. */
export const PREVIOUS = 'fcfb2f1'

export const fileOf = (release: string, name: string) =>
  path.join(import.meta.dirname, release, name)

/** `kind` is `store` or `backup`. */
export const ARCHIVES = globSync('*/{store,backup}.tar.xz', { cwd: import.meta.dirname })
  .sort()
  .map((file) => ({ release: path.dirname(file), kind: path.basename(file, '.tar.xz') }))

/** What the release itself has answered. */
export const expectedOf = (release: string) =>
  JSON.parse(readFileSync(fileOf(release, 'expected.json'), 'utf8'))

export interface Api {
  readonly documents: Record<string, Document>
  readonly types: Schema
}

const API_FILE = 'api.json.gz'

/** By release. */
export function releasedApis(): Map<string, Api> {
  const read = (release: string): Api =>
    JSON.parse(gunzipSync(readFileSync(fileOf(release, API_FILE))).toString())
  const releases = globSync(`*/${API_FILE}`, { cwd: import.meta.dirname }).map(path.dirname)
  return new Map(releases.map((release) => [release, read(release)]))
}

export function saveApi(release: string, api: Api): void {
  writeFileSync(fileOf(release, API_FILE), gzipSync(JSON.stringify(api)))
}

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

/**
 * The code of the release in a new folder of this directory, with our dependencies. Run its commands with SEKALI_SETUP.
 * What only a release needs, such as sonic-boom, is among our devDependencies.
 */
export function codeOf(release: string, directory: string): string {
  const code = mkdtempSync(path.join(directory, 'release-'))
  checkOut(release, code)
  symlinkSync(path.join(ROOT, 'node_modules'), path.join(code, 'node_modules'))
  return code
}
