// Bundles the node, the commands and the client of a checkout, with small limits and short intervals.

import { createHash } from 'node:crypto'
import { existsSync, globSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs'
import { createRequire } from 'node:module'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { type Plugin, rolldown } from 'rolldown'

export const ROOT = path.join(import.meta.dirname, '..', '..')

/** By file, the constants that get another value, as regular expressions. Older releases lack some. */
export const SMALL: Readonly<Record<string, Readonly<Record<string, string | number>>>> = {
  'client/contract/api/retention.ts': { MAX_BYTES_MIN: 1_000, MAX_AGE_SEC_MIN: 1 },
  'node/capabilities/events/follow/subscribers.ts': { PAGE_EVENTS_MAX: 50, PAGE_SCAN_MAX: 100 },
  'node/capabilities/events/search/pages.ts': { QUICK_MS: 0, PAGE_MS_MAX: 4 },
  'node/capabilities/events/search/search.ts': { STEP_EVENTS: 250 },
  'node/machine/columns/blocks.ts': { BLOCK_POSITIONS: 4 },
  'node/machine/columns/layout.ts': { PAGE_BYTES: 512 },
  'node/machine/columns/builder.ts': { SEGMENT_CELLS_MAX: 600 },
  'node/background/scheduler.ts': {
    'TIMELY: Duty': '{ cycle: 0.3, pauseMsMax: 50 }',
    BACKLOG: '{ behind: 100, slow: 200, max: 2000 }',
  },
  'node/background/packing.ts': { LOOK_EVERY_MS: 100 },
  'node/background/chore.ts': { LOOK_EVERY_MS: 200 },
  // A thread would run the source without these values.
  'node/assembly/member.ts': { threads: '{ close() {} }' },
  'node/machine/events/event-writer.ts': {
    // One node keeps a key for each id, and all must give the same results.
    RUN_IDS_MIN: "process.env.NODE_ID?.endsWith('2') ? Infinity : 2",
    PACKED_AT_ONCE_BYTES: 2_048,
  },
  'node/machine/ids/key-filter.ts': { SAVE_AFTER: '{ hashes: 100, hashesPerByte: 0 }' },
  'node/machine/packs/pack.ts': { PACK_BYTES: 16_384 },
  'node/machine/maintenance.ts': { COMPACT_AFTER_BYTES: 262_144 },
  'node/machine/purge/erasure-plan.ts': {
    POSITIONS_MAX: 50,
    TOPICS_MAX: 2,
    VALUES_OF_TOPIC_MAX: 4,
  },
  'node/machine/formats/event-groups.ts': {
    STEP_MAX: '{ groups: 32, events: 1600, bytes: 262144 }',
  },
  'node/machine/purge/deletion.ts': { EARLIER: '{ bytesMax: 1, groupsAtOnce: 2 }' },
  'node/machine/formats/gaps.ts': { GAP_EVENTS_MAX: 2_500 },
  'node/machine/purge/purge.ts': { COMPACT_AFTER_BYTES: 262_144 },
  'node/machine/events/survey.ts': { STEP_BYTES: 65_536 },
  'node/machine/purge/sweep.ts': { PART_KEYS: 100 },
  'node/background/disk-space.ts': { CHECK_EVERY_MS: 250 },
  'node/group/format-upgrade.ts': { KNOWN_FOR_MS: 1_000 },
  'node/background/purging.ts': { LOOK_EVERY_MS: 400, RECORDED_SOON_MS: 20, MINUTE_MS: 100 },
  'node/background/log-erasing.ts': {
    LOOK_EVERY_MS: 200,
    AFTER_ERASURE_MS: 1_000,
    AFTER_ANY_ENTRY_MS: 3_000,
    STEP_BYTES: 16_384,
    RECORDED_SOON_MS: 20,
  },
  // Larger instead: the thread for large bodies would take a second to start.
  'node/front/admission/reading.ts': { READ_HERE_BYTES_MAX: 1_048_576 },
  'node/leveldb/open-level.ts': { WRITE_BUFFER_BYTES: 131_072 },

  'node/capabilities/queue/local/finder.ts': {
    FOUND_IN_MEMORY_MAX: 200,
    PAGE_MATCHES_MAX: 100,
    PAGE_SCAN_MAX: 200,
  },
  'node/capabilities/queue/local/sweep.ts': { PAUSE_MS: 200 },
  // Larger, too: ticks are most of what an idle node costs.
  'node/group/raft-settings.ts': { TICK_MS_MAX: 50 },
  'node/group/membership/reconciler.ts': { ROUND_MS: 100 },
  'node/data-dir/restore/agreement.ts': { REPORT_EVERY_MS: 50 },
  'node/capabilities/retention/index.ts': { '(?:RETENTION_)?BYTES_MAX': 16_384 },
  'node/capabilities/retention/keeper.ts': { LOOK_EVERY_MS: 200 },
}

export const declarationOf = (name: string): RegExp => new RegExp(`(?<=\\bconst ${name} = ).*`)

const PROGRAMS = {
  node: 'node/main.ts',
  'write-watch-thread': 'node/background/write-watch-thread.ts',
  client: 'client/index.ts',
  backup: 'cluster/commands/backup.ts',
  compare: 'cluster/commands/compare.ts',
  forget: 'cluster/commands/forget.ts',
  publish: 'cluster/commands/publish.ts',
  retention: 'cluster/commands/retention.ts',
}
const HELPERS = ['preload', 'shell', 'worker'] as const

export type Program = keyof typeof PROGRAMS | (typeof HELPERS)[number]
/** Returns the file of a bundled program. */
export type Checkout = (program: Program) => string

export async function bundled(root: string): Promise<Checkout> {
  const helpers = HELPERS.map(
    (name) => [name, path.join(import.meta.dirname, `${name}.ts`)] as const,
  )
  const digest = createHash('sha256')
    .update(root)
    .update(readFileSync(import.meta.filename))
  const sources = globSync(path.join(root, '{raft,node,client,cluster}/**/*.{ts,mjs}')).sort()
  for (const file of [...sources, ...helpers.map(([, file]) => file)])
    digest.update(`${file} ${statSync(file).mtimeMs}\n`)
  const directory = path.join(ROOT, 'dist/clone', `model-${digest.digest('hex')}`)
  if (!existsSync(directory)) {
    const input = { ...programsIn(root), ...Object.fromEntries(helpers) }
    const bundle = await rolldown({
      cwd: root,
      platform: 'node',
      input,
      makeAbsoluteExternalsRelative: false,
      plugins: [shrinking(root)],
    })
    const unfinished = `${directory}.${process.pid}`
    await bundle.write({
      dir: unfinished,
      entryFileNames: '[name].mjs',
      chunkFileNames: '[hash].mjs',
    })
    // Another run may have built the same meanwhile.
    if (existsSync(directory)) rmSync(unfinished, { recursive: true })
    else renameSync(unfinished, directory)
  }
  return (program) => path.join(directory, `${program}.mjs`)
}

/** In an older checkout, a file may have the same name in another folder. */
function isSameFile(root: string, ours: string, theirs: string): boolean {
  if (existsSync(path.join(root, ours))) return ours === theirs
  const ungrouped = ours.replace(/(?<=^node\/)(capabilities|front|data-dir)\//, '')
  if (existsSync(path.join(root, ungrouped))) return ungrouped === theirs
  return path.basename(ours) === path.basename(theirs)
}

function programsIn(root: string): Record<string, string> {
  const files = globSync('{node,client,cluster}/**/*.ts', { cwd: root })
  // `cluster/backup.ts` is the command of an older checkout, and its namesakes have longer paths.
  files.sort((one, other) => one.length - other.length)
  const find = (ours: string) => files.find((theirs) => isSameFile(root, ours, theirs))!
  return Object.fromEntries(Object.entries(PROGRAMS).map(([name, file]) => [name, find(file)]))
}

const constantsOf = (root: string, file: string) =>
  Object.entries(SMALL).flatMap(([ours, constants]) =>
    isSameFile(root, ours, file) ? Object.entries(constants) : [],
  )

function shrinking(root: string): Plugin {
  const { resolve } = createRequire(path.join(root, 'package.json'))
  return {
    name: 'small-world',
    resolveId(id, importer) {
      // Native code cannot be bundled.
      const isLevelDb = id === './binding' && importer?.includes('classic-level')
      if (isLevelDb) return { id: resolve('classic-level/binding.js'), external: true }
      return id === 'msgpackr' ? { id: resolve(id), external: true } : null
    },
    transform(source, id) {
      const file = path.relative(root, id)
      // write-watch.ts finds its thread beside the bundle; all others find their files in the checkout.
      if (!path.isAbsolute(id) || /node_modules|write-watch/.test(file)) return null
      let code = source.replaceAll('import.meta.url', JSON.stringify(pathToFileURL(id).href))
      for (const [name, value] of constantsOf(root, file))
        code = code.replace(declarationOf(name), String(value))
      return { code, map: null }
    },
  }
}
