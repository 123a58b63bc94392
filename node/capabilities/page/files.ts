// Serves the modules, style sheets and icon of the pages. A URL has only the name of a file, so it stays
// the same when the file moves to another folder. So the files of one route need different names.

import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Handler } from 'hono'
import type { Env } from '../../front/http/env.ts'

const TYPES: Readonly<Record<string, string>> = {
  mjs: 'text/javascript',
  css: 'text/css',
  svg: 'image/svg+xml',
}

const NAME = /^[\w-]+\.(mjs|css|svg)$/

/** For a route with the parameter `file`. */
export function serveByName(root: string, folders: readonly string[]): Handler<Env> {
  return async (c) => {
    const [name, ending] = NAME.exec(c.req.param('file')!) ?? []
    const file = name && folders.map((folder) => join(root, folder, name)).find(existsSync)
    if (!file) return c.notFound()
    const text = withoutFolders(await readFile(file, 'utf8'))
    return c.body(text, 200, { 'content-type': `${TYPES[ending!]}; charset=utf-8` })
  }
}

/** Makes each import lead to the URL of its module, without leaving the path under which a proxy serves the node. */
function withoutFolders(text: string): string {
  return text
    .replaceAll(/(?<=['"])\.\.\/\w+\//g, './')
    .replaceAll(/(?:\.\.\/){1,9}client\/contract\/\w+\//g, '../client/contract/')
}
