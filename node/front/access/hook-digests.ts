// What a node tells its peers about its hooks. A hook's secret may be short, so a plain hash would let
// whoever reads a report try guesses. The digests are keyed with the secret of the cluster instead.

import { createHmac } from 'node:crypto'
import type { Hook } from '../../../client/contract/files/hooks-file.ts'

const DIGEST_LENGTH = 16

/** One for each key, so that two nodes have one in common at each step of a rotation of that secret. */
export function hookDigestsOf(hooks: readonly Hook[], keys: readonly string[]): string[] {
  const texts = hooks.map((hook) => JSON.stringify({ ...hook, secrets: hook.secrets.toSorted() }))
  const text = `sekali hooks\n${texts.sort().join('\n')}`
  return keys.map((key) =>
    createHmac('sha256', key).update(text).digest('base64').slice(0, DIGEST_LENGTH),
  )
}
