// Stacks of a joined program, in a process of its own.

import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { stackOf } from '../../../node/util/stack.ts'

test('only a stack that somebody asks for names the source files', () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'sekali-stack-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const program = path.join(directory, 'joined.mjs')
  const map = { version: 3, sources: ['source.ts'], names: [], mappings: ';;AAyCA' }
  writeFileSync(`${program}.map`, JSON.stringify(map))
  writeFileSync(
    program,
    `import { mapStacksOnlyWhenAsked, stackOf } from '${import.meta.resolve('../../../node/util/stack.ts')}'
    mapStacksOnlyWhenAsked()
    const error = new Error('bug')
    console.log(JSON.stringify([error.stack, stackOf(error)]))
    //# source${'MappingURL'}=joined.mjs.map`,
  )

  const printed = execFileSync(process.execPath, ['--enable-source-maps', program])

  const [plain, mapped] = JSON.parse(String(printed))
  expect(plain).toContain('joined.mjs:3:')
  expect(mapped).toContain('source.ts:42:')
})

test('what is no error is shown as it is', () => {
  expect(stackOf('just a text')).toBe('just a text')
})
