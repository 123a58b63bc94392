// Programs that follow the manual of the previous release still work: its OpenAPI documents hold today,
// and so do the types that its manual shows.

import { expect } from 'vitest'
import { test } from '../../fixture.ts'
import { ROOT, releasedApis } from '../releases.ts'
import { DOCUMENTS, documentsOf, schemaOfDocument } from './openapi.ts'
import { breakingChanges, type Schema } from './schemas.ts'
import { schemaOfTypes } from './types.ts'

const RELEASED = releasedApis()

const ON_PURPOSE: string[] = []

function unintendedChanges(released: Schema, today: Schema): string[] {
  return breakingChanges(released, today).filter((change) => !ON_PURPOSE.includes(change))
}

test('only one release has its API pinned', () => {
  expect(RELEASED.size).toBe(1)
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
