// The files that `--exclude` leaves out. A log takes its rotated files along, and a folder all that is in it.

import { realpathSync } from 'node:fs'
import path from 'node:path'
import { escape as asLiteral, Minimatch } from 'minimatch'
import { orElse } from './listing.ts'
import { unpackedName } from './names.ts'

const SYNTAX = { nocomment: true, nonegate: true, windowsPathsNoEscape: true, dot: true }
/** `web-2.log` is another log than `web.log`. */
const ROTATION = /^(?:\.(?:\d+|old|bak)$|[._-]\d{4}-?\d\d-?\d\d)/
const EXTENSION = /\.(?!old$|bak$)[a-z]{1,8}$/

/** Without the number or the date at its end, or before its extension. */
function unrotatedName(name: string): string {
  const plain = unpackedName(name)
  const stem = plain.replace(EXTENSION, '')
  for (let at = 1; at < stem.length; at++)
    if (ROTATION.test(stem.slice(at))) return stem.slice(0, at) + plain.slice(stem.length)
  return plain
}

export class Exclusions {
  readonly #ofPaths: Minimatch[] = []
  readonly #ofNames: Minimatch[] = []

  /** As in .gitignore, a relative glob matches at any depth. One that begins with `./` or `../` is a path. */
  constructor(globs: readonly string[] = []) {
    for (const glob of globs) {
      if (path.isAbsolute(glob) || /^\.\.?[/\\]/.test(glob))
        this.#ofPaths.push(...withContent(path.resolve(asLiteral(process.cwd(), SYNTAX), glob)))
      else this.#ofNames.push(...withContent(`**/${glob.replace(/\/$/, '')}`))
    }
  }

  /** `pattern`: that which has found it. The folders that it names are wanted, whatever they are called. */
  has(file: string, pattern: string): boolean {
    if (this.#ofPaths.length + this.#ofNames.length === 0) return false
    const named = path.resolve(pattern).split(path.sep)
    return [file, orElse(file, () => realpathSync.native(file))].some((whole) => {
      const parts = whole.split(path.sep)
      const first = whole === file ? parts.findIndex((part, at) => part !== named[at]) : -1
      return [parts.at(-1)!, unrotatedName(parts.at(-1)!)].some((name) => {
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
    return this.has(path.join(directory, unrotatedName(name)), directory)
  }
}

const withContent = (glob: string): Minimatch[] =>
  [glob, `${glob}/**`].map((one) => new Minimatch(one, SYNTAX))
