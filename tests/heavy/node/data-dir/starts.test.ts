// A start does with each state of DATA_DIR what the record says, also after a crash or a failed write.
// It deletes no last copy and no unknown file, and never starts empty beside data (survey.ts).

import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'

const ROOT = path.join(import.meta.dirname, '../../../..')
const SURVEY_MS_MAX = 1_800_000

const rowsIn = (table: string) => table.split('\n').filter((line) => line.startsWith('| '))
const RECORD = rowsIn(readFileSync(path.join(import.meta.dirname, 'at-5d0dbb0.md'), 'utf8'))

const REFUSED = 'exits with 10 | `catching-up*'
const FIRST = 'first-release first-release/log first-release/state'

/** Where today's code differs from the record on purpose: the state, and what the node does and leaves. */
const MENDED = {
  // A mark condemns only what its own restore has written.
  'restoring log state': 'serves 30 | `log state`',
  'restoring log state + RESTORE_FROM': 'serves 30 | `log state`',
  'restoring log=whole': 'serves 30 | `log state*`',
  'restoring state': `${REFUSED} log* state\``,
  // Only a log or a store keeps RESTORE_FROM from being used.
  'notes + RESTORE_FROM': 'serves 20 | `log* notes state*`',
  'old/log old/state + RESTORE_FROM': 'serves 20 | `log* old state*`',
  'notes + RESTORE_FROM=missing': 'exits with 2 | `catching-up* notes`',
  'first-release/log=first first-release/state=first + RESTORE_FROM': `serves 20 | \`${FIRST} log* state*\``,
  'restoring state=half notes + RESTORE_FROM': 'serves 20 | `log* notes state*`',
  // A node that drops an unfinished restore begins empty, so it is marked as catching up.
  'restoring log=restored state=restored state.damaged':
    'exits with 10 | `.restore-failed* catching-up* log* state* state.damaged`',
  // Nor does it found an empty cluster.
  'restoring log=restored state=restored':
    'serves nothing | `.restore-failed* catching-up* log* state*`',
  // These folders may hold the last copy.
  'state.damaged.superseded-2': `${REFUSED} log* state* state.damaged.superseded-2\``,
  'state.damaged.superseded-2 + RESCUE': 'serves 30 | `state.damaged.superseded-2`',
  'first-release/log=first first-release/state=first': `${REFUSED} ${FIRST} log* state*\``,
  // A link that leads nowhere ends the start before any step, and its store does not count as lost.
  'log=unmounted state=unmounted + RESTORE_FROM': 'exits with 70 | `log state`',
  'log state=unmounted': 'exits with 70 | `log state`',
  'log=unmounted state': 'exits with 70 | `log state`',
}

/** The states that the record lacks. */
const ADDED = {
  'state.repairing=half': 'serves nothing | `catching-up* had-data* log* state*`',
  '.rescue-copy=half': 'serves nothing | `catching-up* had-data* log* state*`',
  'state.discarded=half': 'serves nothing | `catching-up* had-data* log* state* state.discarded`',
  '.restore-failed': 'serves nothing | `.restore-failed catching-up* log* state*`',
  '.rescue-copy=half + RESTORE_FROM': 'serves 20 | `log* state*`',
  'log=unused state=unused catching-up + RESTORE_FROM': 'serves 20 | `log* state*`',
  'log=unused state catching-up + RESTORE_FROM': 'exits with 10 | `catching-up log state`',
  'log state=unused catching-up + RESTORE_FROM': 'exits with 10 | `catching-up log state`',
}

const rowOf = (state: string, result: string) => `| \`${state}\` | ${result} |  |`
const EXPECTED = [
  ...RECORD.map((row) => {
    const state = row.split('`')[1]
    return state in MENDED ? rowOf(state, MENDED[state]) : row
  }),
  ...Object.entries(ADDED).map(([state, result]) => rowOf(state, result)),
]

test('each row that breaks an invariant is mended', () => {
  expect(EXPECTED.slice(1).filter((row) => !row.endsWith('|  |'))).toEqual([])
})

test('each start does what the record says', { timeout: SURVEY_MS_MAX }, async ({ signal }) => {
  const survey = path.join(import.meta.dirname, 'survey.ts')

  const { stdout } = await promisify(execFile)(process.execPath, [survey, ROOT], { signal })

  expect(rowsIn(stdout)).toEqual(EXPECTED)
})
