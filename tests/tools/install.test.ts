// The files with which people run a node on a server, judged by the programs that will read them.

import { copyFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { test } from '../fixture.ts'
import { program, run } from './programs.ts'

const EXAMPLES = path.join(import.meta.dirname, '..', '..', 'docs', 'examples')

test('systemd accepts the unit', async ({ directory }) => {
  const unit = path.join(directory, 'sekali.service')
  copyFileSync(path.join(EXAMPLES, 'sekali.service'), unit)

  expect(await run(program('systemd-analyze', 'systemd'), ['verify', unit])).toEqual({
    code: 0,
    output: '',
  })
})

test('the Kubernetes files follow its schemas', async () => {
  const validate = program('kubernetes-validate', 'pipx && pipx install kubernetes-validate')
  const file = path.join(EXAMPLES, 'kubernetes.yaml')

  const { code, output } = await run(validate, ['--strict', file])

  expect(code, output).toBe(0)
  expect(output.match(/ passed for resource \w+/g)).toEqual([
    ' passed for resource secret',
    ' passed for resource service',
    ' passed for resource service',
    ' passed for resource poddisruptionbudget',
    ' passed for resource statefulset',
  ])
})
