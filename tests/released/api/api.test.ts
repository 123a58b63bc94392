// Programs that were written against a release still work: its OpenAPI documents and types hold today.

import { expect } from 'vitest'
import { test } from '../../fixture.ts'
import { ROOT, releasedApis } from '../releases.ts'
import { DOCUMENTS, documentsOf, schemaOfDocument } from './openapi.ts'
import { breakingChanges, type Schema } from './schemas.ts'
import { schemaOfTypes } from './types.ts'

const RELEASED = releasedApis()

const ON_PURPOSE = [
  // Only for a group that was created with such a start.
  'PUT /queue/groups > gives > 200 > application/json > start > can be object now',
  'GET /queue/groups > gives > 200 > application/json > groups > [] > start > can be object now',
  // It is internal to the SDK.
  'Sekali > takes > parameter 2 > quarantine > has vanished',
]

function unintendedChanges(released: Schema, today: Schema): string[] {
  return breakingChanges(released, today).filter((change) => !ON_PURPOSE.includes(change))
}

test('a release has recorded its API', () => {
  expect(RELEASED.size).toBeGreaterThan(0)
})

test('no released route has lost anything or become stricter', async ({ newCluster }) => {
  const cluster = await newCluster({ count: 1 })
  const today = await documentsOf(cluster.urls[0]!)

  for (const [release, { documents }] of RELEASED) {
    for (const name of DOCUMENTS) {
      const changes = unintendedChanges(
        schemaOfDocument(documents[name]!),
        schemaOfDocument(today[name]!),
      )
      expect.soft(changes, `${name} of ${release}`).toEqual([])
    }
  }
})

test('no released type has lost anything or become stricter', () => {
  const today = schemaOfTypes(ROOT)

  for (const [release, { types }] of RELEASED)
    expect.soft(unintendedChanges(types, today), release).toEqual([])
})
