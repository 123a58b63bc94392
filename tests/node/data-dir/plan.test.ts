// The plans for all combinations of entries, and their execution on a file system that only takes notes.
// starts.slow.test.ts starts real nodes on chosen combinations.

import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { discardStore, dropSuperseded, giveUpStore } from '../../../node/data-dir/copies.ts'
import { ENTRY, IN_STORE } from '../../../node/data-dir/entries.ts'
import { execute } from '../../../node/data-dir/execute.ts'
import { plan } from '../../../node/data-dir/plan.ts'

const [OWN, OTHER] = ['a', 'b'].map((digit) => digit.repeat(32))
const KEPT = ['notes', 'state.damaged.1', 'state.damaged.superseded-3.bak', 'first-release']
const OPTIONAL = [
  ...['log', 'state', 'state.damaged', 'state.damaged.superseded-1', 'state.damaged.superseded-2'],
  ...['state.discarded', 'state.repairing', 'state.repaired', 'restoring', '.restore-failed'],
  '.rescue-copy',
]
const DISPOSABLE = /^(state\.(discarded|repairing)|restoring|\.rescue-copy)$/
const SERVE = { type: 'serve', restoreFrom: null, storeId: OTHER }
const PURPOSES = [
  SERVE,
  { ...SERVE, restoreFrom: 'backup' },
  { type: 'repair', damage: 'damage' },
  { type: 'rescue', from: null, hasFailed: false },
]

const COMBINATIONS = Array.from({ length: 2 ** OPTIONAL.length }, (_, bits) => [
  ...KEPT,
  ...OPTIONAL.filter((_, place) => bits & (1 << place)),
])

function foundWith(names: string[], logId: string) {
  const log = names.includes('log') ? [`0000000001-${logId}.log`] : []
  const rest = { store: [], restoreId: OWN, sources: ['state'], tables: [], danglingLinks: [] }
  return { path: '/data', names, log, ...rest }
}

/** Follows the names through the steps. Returns the entries that are deleted or replaced, by their first names. */
function lostBy(names: string[], steps): string[] {
  const firstNames = new Map(names.map((name) => [name, name]))
  const lost = []
  for (const [type, from, to] of steps) {
    if (type !== 'remove' && type !== 'rename') continue
    lost.push(firstNames.get(type === 'remove' ? from : to))
    if (type === 'rename') firstNames.set(to, firstNames.get(from) ?? 'state.repairing')
    firstNames.delete(from)
  }
  return lost.filter((name) => name !== undefined && !DISPOSABLE.test(name))
}

test.each([
  ['the restore', OWN],
  ['another store', OTHER],
])('beside a log of %s, a start deletes only what it can do without', (_, logId) => {
  const faults = []
  for (const names of COMBINATIONS) {
    const isUnfinished = names.includes('restoring') && (logId === OWN || !names.includes('log'))
    for (const purpose of PURPOSES) {
      const { steps } = plan(foundWith(names, logId), purpose)
      const replacesStore = steps.some(([type, job]) => type === 'run' && job.type === 'repair')
      const mayGo = (name: string) =>
        (/^(log|state)$/.test(name) && isUnfinished && purpose.type === 'serve') ||
        (/superseded-\d$|^state\.damaged$/.test(name) && replacesStore) ||
        name === '.restore-failed'
      const lost = lostBy(names, steps).filter((name) => !mayGo(name))
      if (lost.length > 0) faults.push({ names, purpose, lost })
    }
  }

  expect(faults.slice(0, 3)).toEqual([])
})

test('a rebuild loses no copy until the replacement is durable, and then keeps the newest', () => {
  const lost = (stepsFor) =>
    new Set(COMBINATIONS.flatMap((names) => lostBy(names, stepsFor(names))))

  expect(lost(giveUpStore)).toEqual(new Set())
  expect(lost(discardStore)).toEqual(new Set(['state']))
  expect(lost(dropSuperseded)).toEqual(new Set([1, 2].map((n) => `state.damaged.superseded-${n}`)))
})

/** The call with the number `failsAt` fails. */
function notingFiles(failsAt = 0) {
  const calls = []
  const noted = (name: string) => async (path: string) => {
    if (calls.push(`${name} ${path}`) === failsAt) throw new Error('no space')
  }
  const open = async (path: string) => ({ sync: () => noted('sync')(path), close: async () => {} })
  const names = ['rm', 'mkdir', 'rename', 'writeFile', 'cp', 'link']
  return { calls, files: { ...Object.fromEntries(names.map((name) => [name, noted(name)])), open } }
}

const STEPS = [
  ['write', 'mark', ''],
  ['mkdir', 'old'],
  ['rename', 'log', 'old/log'],
  ['remove', 'mark'],
]
const CALLS = [
  ...['writeFile /d/mark', 'sync /d', 'mkdir /d/old', 'sync /d'],
  ...['rename /d/log', 'sync /d/old', 'sync /d', 'rm /d/mark', 'sync /d'],
]

test('each step is durable before the next, and none follows a failed call', async () => {
  const whole = notingFiles()
  await execute('/d', STEPS, whole)
  expect(whole.calls).toEqual(CALLS)

  for (let failsAt = 1; failsAt <= CALLS.length; failsAt += 1) {
    const failing = notingFiles(failsAt)
    await expect(execute('/d', STEPS, failing)).rejects.toThrow('no space')
    expect(failing.calls).toEqual(CALLS.slice(0, failsAt))
  }
})

test('a failed restore deletes only what it wrote, before its mark gives way', async () => {
  const { calls, files } = notingFiles()
  const { steps } = plan({ ...foundWith(KEPT, OWN), restoreId: '' }, PURPOSES[1])
  const run = async ({ type }) => {
    if (type === 'restore') throw new Error('a broken backup')
  }

  await expect(execute('/d', steps, { files, run })).rejects.toThrow('a broken backup')

  expect(calls.filter((call) => !call.startsWith('sync'))).toEqual([
    ...['writeFile /d/catching-up', 'writeFile /d/restoring'],
    ...['rm /d/state', 'rm /d/log', 'rename /d/restoring'],
  ])
})

test('the manual names each entry', () => {
  const manual = readFileSync(
    new URL('../../../docs/operations/repair.md', import.meta.url),
    'utf8',
  )
  const { rescuedLog: _, ...entries } = ENTRY
  const names = [
    ...Object.values(entries),
    ...Object.values(IN_STORE).map((name) => `state/${name}`),
  ]

  expect(names.filter((name) => !manual.includes(`\`${name}\``))).toEqual([])
})
