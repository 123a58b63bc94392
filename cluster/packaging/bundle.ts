// Joins the files of a program and its packages into a few JavaScript files, which load in a third
// of the time.
//
//   node cluster/packaging/bundle.ts DIR     joins the program of a node into DIR/main.js (node-program.ts)

import { globSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { type Plugin, rolldown } from 'rolldown'

const ROOT = path.join(import.meta.dirname, '..', '..')

/** What is native cannot be joined, so it is loaded from node_modules. */
const LEVELDB = 'classic-level/binding.js'
const NATIVE = [LEVELDB, 'msgpackr']

/**
 * `entries`: the TypeScript files that are started or imported by their names, relative to the
 * repository. In `directory`, they keep these names, with the ending .js.
 */
export async function bundle(entries: readonly string[], directory: string): Promise<void> {
  await join(inputOf(entries), directory, [movedPlaces])
}

/**
 * The threads of a node, and the files that use their own URL: the thread that reads bodies imports
 * some of them by it (node/front/admission/reading.ts). node/main.ts is one of them, too.
 */
export function nodeEntries(): string[] {
  return globSync('node/**/*.ts', { cwd: ROOT }).filter(
    (file) => file.endsWith('-thread.ts') || sourceOf(file).includes('import.meta.url'),
  )
}

const sourceOf = (file: string): string => readFileSync(path.join(ROOT, file), 'utf8')

const inputOf = (entries: readonly string[]): Record<string, string> =>
  Object.fromEntries(entries.map((file) => [file.replace(/\.ts$/, ''), file]))

/** `places` says what `import.meta.url` is, because a module finds other files from there. */
async function join(
  input: Readonly<Record<string, string>>,
  directory: string,
  places: readonly Plugin[],
): Promise<void> {
  const joined = await rolldown({
    cwd: ROOT,
    platform: 'node',
    input: Object.fromEntries(
      Object.entries(input).map(([name, file]) => [name, path.join(ROOT, file)]),
    ),
    external: [...NATIVE, /^node:/],
    plugins: [nativeLevelDb, ...places],
  })
  await joined.write({
    dir: directory,
    entryFileNames: '[name].js',
    chunkFileNames: 'shared/[name].js',
    sourcemap: true,
    sourcemapExcludeSources: true,
  })
}

const nativeLevelDb: Plugin = {
  name: 'native-leveldb',
  resolveId: (id, importer) =>
    id === './binding' && importer?.includes('classic-level')
      ? { id: LEVELDB, external: true }
      : null,
}

/** The file of a module has moved into `directory`, with everything that the module looks for. */
const movedPlaces: Plugin = {
  name: 'moved-places',
  transform: (code, id) => withUrl(code, id, `import.meta.place(${JSON.stringify(placeOf(id))})`),
  // Only now it is known which file the code is in.
  renderChunk: (code, { fileName }) => ({
    code: code.replace(/import\.meta\.place\("([^"]+)"\)/g, (_, place: string) => {
      const from = path.relative(path.dirname(fileName), place)
      return `new URL(${JSON.stringify(from)}, import.meta.url).href`
    }),
    map: null,
  }),
}

const placeOf = (id: string): string => path.relative(ROOT, id).replace(/\.ts$/, '.js')

/** Finds a file that is not code, such as `new URL('../package.json', import.meta.url)`. */
const LOOKS_FOR_DATA = /new URL\(['"]\./

/** The data that a module looks for are still in the repository. */
const samePlaces: Plugin = {
  name: 'same-places',
  transform: (code, id) =>
    LOOKS_FOR_DATA.test(code) ? withUrl(code, id, JSON.stringify(pathToFileURL(id).href)) : null,
}

function withUrl(code: string, id: string, url: string) {
  const isOurs = path.isAbsolute(id) && !id.includes('node_modules') // rolldown adds a module without a file
  if (!isOurs || !code.includes('import.meta.url')) return null
  return { code: code.replaceAll('import.meta.url', url), map: null }
}

if (process.argv[1] === import.meta.filename) {
  const directory = process.argv[2]!
  // Another process may do the same now, or start the program.
  const unfinished = `${directory}.${crypto.randomUUID()}`
  // The threads are joined, too. Each would otherwise load a TypeScript parser of its own.
  const forThreads = nodeEntries().filter((file) => !LOOKS_FOR_DATA.test(sourceOf(file)))
  const input = { main: 'node/main.ts', ...inputOf(forThreads) }
  await join(input, unfinished, [samePlaces, movedPlaces])
  // Without it, each start would parse the files twice to find out their kind.
  writeFileSync(path.join(unfinished, 'package.json'), '{ "type": "module" }\n')
  renameSync(unfinished, directory)
}
