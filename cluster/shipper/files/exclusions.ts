// The files that `--exclude` leaves out. A log takes its rotated files along, and a folder all that is in it.

import path from 'node:path'
import { Minimatch } from 'minimatch'
import { logName } from './names.ts'

const SYNTAX = { nocomment: true, nonegate: true, windowsPathsNoEscape: true, dot: true }

/** As in .gitignore, a relative glob matches at any depth. One that begins with `./` or `../` is a path. */
export function exclusionOf(globs: readonly string[] = []): (file: string) => boolean {
  const all = globs.flatMap((glob) => {
    const isPath = path.isAbsolute(glob) || /^\.\.?[/\\]/.test(glob)
    const whole = (isPath ? path.resolve(glob) : `**/${glob}`).replace(/\/$/, '')
    return [whole, `${whole}/**`].map((one) => new Minimatch(one, SYNTAX))
  })
  return (file) =>
    all.some(
      (glob) => glob.match(file) || glob.match(path.join(file, '..', logName(path.basename(file)))),
    )
}
