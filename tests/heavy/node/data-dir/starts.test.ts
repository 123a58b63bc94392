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

test('each start does what the record says', { timeout: SURVEY_MS_MAX }, async ({ signal }) => {
  const survey = path.join(import.meta.dirname, 'survey.ts')

  const { stdout } = await promisify(execFile)(process.execPath, [survey, ROOT], { signal })

  expect(rowsIn(stdout)).toEqual(RECORD)
})
