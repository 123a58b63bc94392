// Says where an error comes from, in the source files, although a node runs from a few joined files.
//
// Node.js would do this for every error. For the first one, it reads the source map, which blocks the node
// for 70 ms. And the first error is usually a refused connection to the leader that has just died.

import { findSourceMap } from 'node:module'

const PLACE = /(?<=\s\(?)(file:\/\/\S+):(\d+):(\d+)/g

/** Call this when the program is loaded. */
export function mapStacksOnlyWhenAsked(): void {
  process.setSourceMapsEnabled(false)
}

export function stackOf(error: unknown): string {
  if (!(error instanceof Error) || error.stack === undefined) return String(error)
  return error.stack.replace(PLACE, (place, file: string, line: string, column: string) => {
    const origin = findSourceMap(file)?.findOrigin(Number(line), Number(column))
    if (origin === undefined || !('fileName' in origin)) return place
    return `${origin.fileName}:${origin.lineNumber}:${origin.columnNumber}`
  })
}
