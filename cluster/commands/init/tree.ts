// Writes a new folder, whole or not at all, and never in the place of anything that has content.

import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { syncDirectory } from '../common/durable.ts'

export type Entry =
  | { readonly type: 'file'; readonly text: string; readonly mode: number }
  | { readonly type: 'link'; readonly target: string }
  | { readonly type: 'folder'; readonly tree: Tree }

export type Tree = Readonly<Record<string, Entry>>

export const SECRET_MODE = 0o600
export const PUBLIC_MODE = 0o644
export const FOLDER_MODE = 0o700

export const secretFile = (text: string): Entry => ({ type: 'file', text, mode: SECRET_MODE })
export const publicFile = (text: string): Entry => ({ type: 'file', text, mode: PUBLIC_MODE })
export const folder = (tree: Tree): Entry => ({ type: 'folder', tree })

/** Links to these files of the folder above. A copy would keep a token valid that was removed there. */
export const linksUp = (...names: string[]): Tree =>
  Object.fromEntries(names.map((name) => [name, { type: 'link', target: `../${name}` }]))

export function writeTree(directory: string, tree: Tree): void {
  const parent = path.dirname(directory)
  mkdirSync(parent, { recursive: true })
  const draft = mkdtempSync(path.join(parent, `.${path.basename(directory)}.`))
  try {
    fill(draft, tree)
    // This replaces only an empty directory. So of two commands at once, one fails here.
    renameSync(draft, directory)
  } finally {
    rmSync(draft, { recursive: true, force: true })
  }
  syncDirectory(parent)
}

function fill(directory: string, tree: Tree): void {
  for (const [name, entry] of Object.entries(tree)) {
    const place = path.join(directory, name)
    if (entry.type === 'file') {
      writeFileSync(place, entry.text, { mode: entry.mode, flush: true })
    } else if (entry.type === 'link') {
      symlinkSync(entry.target, place)
    } else {
      mkdirSync(place, FOLDER_MODE)
      fill(place, entry.tree)
    }
  }
  syncDirectory(directory)
}
