// The image cannot import the flags of a node, so it repeats them.

import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { NODE_ENVIRONMENT, NODE_FLAGS } from '../../cluster/node-flags.mjs'

test('the image compiles and runs a node with the flags of every other node', () => {
  const dockerfile = readFileSync(new URL('../../Dockerfile', import.meta.url), 'utf8')

  expect(JSON.parse(/^CMD (.*)$/m.exec(dockerfile)[1]).slice(1, -1)).toEqual(NODE_FLAGS)
  expect(dockerfile).toContain(`node ${NODE_FLAGS.join(' ')} \\`)
  for (const [name, value] of Object.entries(NODE_ENVIRONMENT))
    expect(dockerfile).toMatch(new RegExp(`^(?:ENV)? .* ${name}=${value} `, 'm'))
})
