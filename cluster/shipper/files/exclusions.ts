// The files that `--exclude` leaves out. A log takes its rotated files along, and a folder all that is in it.

import { realpathSync } from 'node:fs'
import path from 'node:path'
import { escape as asLiteral, Minimatch } from 'minimatch'
import { orElse } from './listing.ts'
import { logName, unpackedName } from './names.ts'

const SYNTAX = { nocomment: true, nonegate: true, windowsPathsNoEscape: true, dot: true }
/** `web-2.log` is another log than `web.log`. */
const ROTATION = /^(?:\.(?:\d+|old|bak|backup)$|[._-]\d{4}(?:-\d\d|\d{4}))/
const EXTENSION = /\.(?!old$|bak$|backup$)[a-z]{1,8}$/

/** Without the number or the date at its end, or before its extension. */
function unrotatedName(name: string): string {
  const plain = unpackedName(name)
  const log = logName(plain)
  if (log !== plain && EXTENSION.test(log)) return log
  const stem = plain.replace(EXTENSION, '')
  for (let at = 1; at < stem.length; at++)
    if (ROTATION.test(stem.slice(at))) return stem.slice(0, at) + plain.slice(stem.length)
  return plain
}

/** A name can have both a date of its program and a number of logrotate. */
const earlierNames = (name: string): string[] => [
  name,
  unpackedName(name),
  unrotatedName(name),
  unrotatedName(unrotatedName(name)),
]

const realPathOf = (file: string): string => orElse(file, () => realpathSync.native(file))

export class Exclusions {
  readonly #ofPaths: Minimatch[] = []
  readonly #ofNames: Minimatch[] = []
  readonly #literals: readonly string[]

  /** As in .gitignore, a relative glob matches at any depth. One that begins with `./` or `../` is a path. */
  constructor(globs: readonly string[] = []) {
    this.#literals = globs.map((glob) => glob.replace(/\/$/, ''))
    for (const glob of globs) {
      if (path.isAbsolute(glob) || /^\.\.?[/\\]/.test(glob))
        this.#ofPaths.push(
          ...withContent(path.resolve(asLiteral(process.cwd(), SYNTAX), glob)),
          ...withContent(asLiteral(realPathOf(path.resolve(glob)), SYNTAX)),
          ...withContent(
            path.join(asLiteral(realPathOf(path.resolve(glob, '..')), SYNTAX), path.basename(glob)),
          ),
        )
      else this.#ofNames.push(...withContent(`**/${glob.replace(/\/$/, '')}`))
    }
  }

  /** `pattern`: that which has found it. A wildcard such as `*log` does not mean the folders that it names. */
  has(file: string, pattern: string): boolean {
    if (this.#ofPaths.length + this.#ofNames.length === 0) return false
    const named = path.resolve(pattern).split(path.sep)
    // The shell makes such patterns of `/var/log/*` and `/var/log/*/*.log`.
    const ends = named.slice(path.resolve(pattern) === file ? -2 : -1)
    if (ends.some((end) => this.#literals.includes(end) && !end.includes('*'))) return true
    return [file, realPathOf(file)].some((whole) => {
      const parts = whole.split(path.sep)
      const root = whole === file ? named : realRootOf(named)
      const first = parts.findIndex((part, at) => part !== root[at])
      return earlierNames(parts.at(-1)!).some((name) => {
        const all = parts.with(-1, name)
        const below = all.slice(first).join('/')
        const hasFolder = ({ globParts }: Minimatch) =>
          globParts[0]!.filter((part) => part !== '**').length > 1
        return (
          this.#ofPaths.some((glob) => glob.match(all.join('/'))) ||
          this.#ofNames.some((glob) => glob.match(hasFolder(glob) ? all.join('/') : below))
        )
      })
    })
  }

  /** For a file beside a followed log. If it is a rotated one, it may have the rest of that log. */
  hasLogOf(directory: string, name: string): boolean {
    const log = path.join(directory, unrotatedName(name))
    return this.has(log, path.join(directory, '*'))
  }
}

/** The parts of the real path of a pattern, up to its first wildcard. */
function realRootOf(named: readonly string[]): string[] {
  const wild = named.findIndex((part) => /[*?[{]/.test(part))
  return realPathOf((wild === -1 ? named : named.slice(0, wild)).join(path.sep)).split(path.sep)
}

const withContent = (glob: string): Minimatch[] =>
  [glob, `${glob}/**`].map((one) => new Minimatch(one, SYNTAX))
