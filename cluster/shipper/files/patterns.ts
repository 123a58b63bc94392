// Finds the files that the paths of the command name: each is a file, a folder or a glob.

import { readlinkSync, realpathSync, statSync } from 'node:fs'
import path from 'node:path'
import { Exclusions } from './exclusions.ts'
import { type FileInfo, orElse } from './listing.ts'
import { stateDirectory } from './state-files.ts'
import { Walk } from './walk.ts'

export interface Match {
  /** Absolute, as the user knows it. */
  readonly path: string
  /** Without symbolic links. Rotated files lie beside this. */
  readonly realPath: string
  /** The user has named this very file. */
  readonly isNamed: boolean
  /** Of a followed log that was last written before the first start: its file when it was found. */
  readonly backlog?: Pick<FileInfo, 'key' | 'changedMs'> | undefined
}

export type Kind = 'file' | 'folder' | 'glob' | 'stream'

/** A file may be called `app[1].log`, so what exists is no glob. */
export function kindOf(pattern: string): Kind {
  if (pattern === '-') return 'stream'
  const stat = orElse(null, () => statSync(pattern))
  if (stat === null) return /[*?[{]/.test(pattern) ? 'glob' : 'file'
  if (stat.isDirectory()) return 'folder'
  return stat.isFile() ? 'file' : 'stream'
}

export interface Search {
  /** Each file once, however many links lead to it. */
  readonly matches: readonly Match[]
  readonly faults: readonly {
    readonly place: string
    readonly reason: string
    readonly isClosed?: boolean
  }[]
  readonly notes: readonly string[]
  /** Null if only another search can tell whether this one is outdated. */
  readonly walk: Walk | null
}

/** `all`: the patterns of the command. A file that was written from `sinceMs` on also makes its former name a match. */
export function search(
  pattern: string,
  all: readonly string[],
  exclude: readonly string[] | undefined,
  sinceMs: number,
): Search {
  const exclusions = new Exclusions(exclude)
  const isExcluded = (file: string): boolean => exclusions.has(file, pattern)
  const walk = walkOf(pattern)
  const isNamed = walk === null
  const state = orElse(stateDirectory(), () => realpathSync(stateDirectory())) + path.sep
  const matches = new Map<string, Match>()
  const faults: Search['faults'][number][] = []
  for (const file of isNamed ? [path.resolve(pattern)] : [...walk.found].sort()) {
    if (isExcluded(file)) continue
    try {
      const realPath = realpathSync.native(file)
      if (!statSync(realPath).isFile() || realPath.startsWith(state)) continue
      if (realPath !== file) walk?.watch(path.dirname(realPath))
      if (!matches.has(realPath)) matches.set(realPath, { path: file, realPath, isNamed })
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      const target = orElse(null, () => path.resolve(file, '..', readlinkSync(file)))
      if (target !== null) walk?.watch(path.dirname(target))
      if (file.includes('\ufffd'))
        faults.push({ place: file, reason: 'has a name that is not UTF-8; rename it' })
      // Unless it is a broken link, the file was rotated or deleted in this moment.
      if (isNamed || code !== 'ENOENT' || target !== null)
        faults.push({
          place: isNamed ? pattern : file,
          reason: `cannot be read (${code})`,
          isClosed: code === 'EACCES',
        })
    }
  }
  for (const match of walk === null ? [] : vanishedLogs(walk, sinceMs, isExcluded))
    if (!matches.has(match.realPath)) matches.set(match.realPath, match)
  const isLeftOut = isExcluded(path.resolve(pattern))
  if (matches.size === 0 && !isNamed && !isLeftOut)
    faults.push({ place: pattern, reason: 'matches no file' })
  // Among the paths that a shell has made of a glob, an excluded one is no mistake.
  if (
    isLeftOut &&
    matches.size === 0 &&
    all.every((other) => exclusions.has(path.resolve(other), other))
  )
    faults.push({ place: pattern, reason: 'is left out by --exclude' })
  for (const place of walk?.closed ?? [])
    if (!isExcluded(place))
      faults.push({ place, reason: 'cannot be read (EACCES)', isClosed: true })
  const notes = [...(walk?.links ?? [])]
    .filter(
      (link) => !isExcluded(link) && !all.some((other) => path.resolve(other).startsWith(link)),
    )
    .map(
      (link) =>
        `${link} is a link to a folder, which is not searched; give the link as a path of its own`,
    )
  return { matches: [...matches.values()], faults, notes, walk }
}

/** Those of which only rotated files are left. */
function* vanishedLogs(
  { rotated, found }: Walk,
  sinceMs: number,
  isExcluded: (file: string) => boolean,
): Generator<Match> {
  for (const [file, name] of rotated) {
    const log = path.join(file, '..', name)
    if (found.has(log) || orElse(-1, () => statSync(file).mtimeMs) < sinceMs) continue
    if (isExcluded(file) || isExcluded(log)) continue
    const folder = orElse(null, () => realpathSync.native(path.dirname(file)))
    if (folder !== null) yield { path: log, realPath: path.join(folder, name), isNamed: false }
  }
}

function walkOf(pattern: string): Walk | null {
  const kind = kindOf(pattern)
  if (kind === 'folder') return new Walk('**/*', pattern)
  return kind === 'glob' ? new Walk(pattern, '.') : null
}
