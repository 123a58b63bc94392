// Finds the files that the values of `--lines` name: each is a file, a folder or a glob.

import { globSync, lstatSync, realpathSync, statSync } from 'node:fs'
import path from 'node:path'
import { isClosed, orElse } from './listing.ts'
import { stateDirectory } from './state-files.ts'

export interface Match {
  /** Absolute, as the user knows it. */
  readonly path: string
  /** Without symbolic links. Rotated files lie beside this. */
  readonly realPath: string
  /** The user has named this very file. */
  readonly isNamed: boolean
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

/** Each file once, however many patterns and links lead to it. `complain` gets what cannot be looked at. */
export function matchesOf(
  patterns: readonly string[],
  complain: (what: string, why: string) => void,
): Match[] {
  const matches = new Map<string, Match>()
  const state = orElse(stateDirectory(), () => realpathSync(stateDirectory())) + path.sep
  for (const pattern of patterns) {
    const kind = kindOf(pattern)
    const isNamed = kind !== 'folder' && kind !== 'glob'
    const cwd = kind === 'folder' ? pattern : '.'
    const names = isNamed
      ? [pattern]
      : globSync(kind === 'folder' ? '**/*' : pattern, {
          cwd: orElse(cwd, () => realpathSync(cwd)),
        }).sort()
    let count = 0
    for (const file of names.map((name) => path.resolve(cwd, name))) {
      try {
        const realPath = realpathSync.native(file)
        if (!statSync(realPath).isFile() || realPath.startsWith(state)) continue
        count += 1
        if (!matches.has(realPath)) matches.set(realPath, { path: file, realPath, isNamed })
      } catch (error) {
        const { code } = error as NodeJS.ErrnoException
        if (file.includes('\ufffd')) complain(file, 'has a name that is not UTF-8; rename it')
        // Unless it is a broken link, the file was rotated or deleted in this moment.
        if (isNamed || code !== 'ENOENT' || isLink(file))
          complain(isNamed ? pattern : file, `cannot be read (${code})`)
      }
    }
    if (count === 0 && !isNamed) complain(pattern, 'matches no file')
  }
  return [...matches.values()]
}

const isLink = (file: string): boolean => orElse(false, () => lstatSync(file).isSymbolicLink())

const realFolder = (folder: string): string =>
  path.join(
    orElse(folder, () => realpathSync(folder)),
    path.sep,
  )

/** A recursive glob does not enter a link to a folder. Returns a note for each that leads out of its tree. */
export function linkedFolders(patterns: readonly string[]): string[] {
  return patterns.flatMap((pattern) => {
    const isFolder = kindOf(pattern) === 'folder'
    if (!isFolder && !pattern.includes('**')) return []
    const cwd = isFolder ? pattern : '.'
    const top = realFolder(isFolder ? pattern : pattern.split('**')[0]!)
    return globSync(`${isFolder ? '' : pattern.split('**')[0]}**/*`, { cwd })
      .map((name) => path.resolve(cwd, name))
      .filter(
        (link) => isLink(link) && kindOf(link) === 'folder' && !realFolder(link).startsWith(top),
      )
      .filter((link) => !patterns.some((other) => path.resolve(other).startsWith(link)))
      .map(
        (link) =>
          `${link} is a link to a folder, which is not searched; give it a --lines of its own`,
      )
  })
}

/** A glob passes over these in silence. */
export function closedFolders(patterns: readonly string[]): string[] {
  const folders = patterns.flatMap((pattern) => {
    const kind = kindOf(pattern)
    if (kind === 'folder')
      return globSync('**/*', { cwd: pattern })
        .concat('.')
        .map((name) => path.resolve(pattern, name))
    const parts = kind === 'glob' ? path.resolve(pattern).split(path.sep) : []
    return parts.flatMap((part, at) => {
      if (part === '**') return globSync([...parts.slice(0, at + 1), '*'].join(path.sep))
      const isListed = /[*?[{]/.test(parts.slice(at, at + 2).join()) && at < parts.length - 1
      return isListed ? globSync(parts.slice(0, at + 1).join(path.sep)) : []
    })
  })
  return [...new Set(folders)].filter((folder) => kindOf(folder) === 'folder' && isClosed(folder))
}
