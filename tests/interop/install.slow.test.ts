// The files with which people run a node or ship logs on a server, judged by the programs that will read them.

import { copyFileSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { test } from '../fixture.ts'
import { program, run } from '../programs.ts'

const EXAMPLES = path.join(import.meta.dirname, '../../docs/examples')

test.for(['../../cluster/commands/init/sekali.service', 'sekali-logs.service'])(
  'systemd accepts %s',
  async (name, { directory }) => {
    const unit = path.join(directory, path.basename(name))
    copyFileSync(path.join(EXAMPLES, name), unit)

    expect(await run(program('systemd-analyze', 'systemd'), ['verify', unit])).toEqual({
      code: 0,
      output: '',
    })
  },
)

test('a pod of a node requests all the memory that it may use', () => {
  const manifest = readFileSync(path.join(EXAMPLES, 'kubernetes.yaml'), 'utf8')
  const memoryIn = (name) => new RegExp(`${name}: {.*memory: (\\w+)`).exec(manifest)[1]

  expect(memoryIn('requests')).toBe(memoryIn('limits'))
})

test.for([
  ['kubernetes.yaml', 'secret service service poddisruptionbudget statefulset'],
  ['logs-daemonset.yaml', 'secret daemonset'],
])('%s follows the schemas of Kubernetes', async ([name, resources]) => {
  const validate = program('kubernetes-validate', 'pipx && pipx install kubernetes-validate')
  const file = path.join(EXAMPLES, name)

  const { code, output } = await run(validate, ['--strict', file])

  expect(code, output).toBe(0)
  expect(output.match(/(?<= passed for resource )\w+/g)).toEqual(resources.split(' '))
})
