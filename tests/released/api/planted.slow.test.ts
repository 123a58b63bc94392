// The comparison notices each kind of break, and lets an API grow.

import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect } from 'vitest'
import { test } from '../../fixture.ts'
import { schemaOfDocument } from './openapi.ts'
import { breakingChanges, type Schema } from './schemas.ts'
import { schemaOfTypes } from './types.ts'

describe('OpenAPI', () => {
  const content = { 'text/json': { schema: { $ref: '#/components/schemas/Job' } } }
  const post = {
    parameters: [
      { in: 'query', name: 'limit', schema: { type: 'integer', maximum: 9, default: 5 } },
    ],
    requestBody: { required: false, content },
    responses: { 200: { content, headers: { etag: {} } } },
  }
  const properties = { id: { type: 'string' }, state: { enum: ['held', 'dead'] } }
  const released = JSON.stringify({
    paths: { '/jobs': { post } },
    components: { schemas: { Job: { type: 'object', properties, required: ['id'] } } },
  })
  const read = (text: string): Schema => schemaOfDocument(JSON.parse(text))
  const changesBy = (find: string, put: string): string[] => {
    expect(released).toContain(find)
    return breakingChanges(read(released), read(released.replace(find, put)))
  }

  test.each([
    ['post', 'put', 'POST /jobs > has vanished'],
    ['limit', 'max', 'query limit > has vanished'],
    ['"maximum":9', '"maximum":8', 'maximum is 8 now'],
    ['"maximum":9', '"minimum":1', 'minimum is 1 now'],
    ['"default":5', '"default":6', 'default is 6 now'],
    ['"required":false', '"required":true', 'body > is required now'],
    ['200', '201', '200 > has vanished'],
    ['etag', 'age', 'etag > has vanished'],
    ['["id"]', '[]', 'id > can be missing now'],
    ['["id"]', '["id","state"]', 'state > is required now'],
    ['["id"]', '["id"],"additionalProperties":false', 'additionalProperties is false now'],
    ['"string"', '["string","null"]', 'id > can be null now'],
    ['"string"', '"string","pattern":"a"', 'pattern is "a" now'],
    [',"dead"', '', 'can no longer be "dead"'],
  ])('%s may not become %s', (find, put, complaint) => {
    expect(changesBy(find, put).join('\n')).toContain(complaint)
  })

  test.each([
    ['"maximum":9', '"maximum":10'],
    ['integer', 'number'],
    ['"dead"', '"dead","later"'],
    ['"state"', '"key":{},"state"'],
  ])('%s may become %s', (find, put) => {
    expect(changesBy(find, put)).toEqual([])
  })
})

describe('types', () => {
  const released = `
    export type Code = 'full' | 'late'
    export class Client {
      take(options: { max?: number; key?: string }): Promise<{ id: string; code: Code; at?: Date }[]>
      work(handler: (job: { id: string }) => void): Client
      close(): void
    }
    export const VERSION: string`

  function changesBy(today: string, directory: string): string[] {
    const read = (text: string): Schema => {
      writeFileSync(path.join(directory, 'index.d.ts'), text)
      return schemaOfTypes(directory, ['index.d.ts'])
    }
    return breakingChanges(read(released), read(today))
  }

  test('may not lose anything, or demand more', ({ directory }) => {
    const today = `
      export type Code = 'full'
      export class Client {
        take(options: { max?: string }): Promise<{ id: string | null; code: Code }[]>
        work(handler: (job: { id?: string }) => void): Client
        close(reason: string): void
      }`

    const changes = changesBy(today, directory).join('\n')

    expect(changes).toContain('VERSION > has vanished')
    expect(changes).toContain('type Code > is > can no longer be "late"')
    expect(changes).toContain('key > has vanished')
    expect(changes).toContain('max > can no longer be number')
    expect(changes).toContain('id > can be null now')
    expect(changes).toContain('id > can be missing now')
    expect(changes).toContain('close > takes > parameter 1 > is required now')
  })

  test('may make an optional field certain only in results', ({ directory }) => {
    const today = released.replace('key?: string', 'key: string').replace('at?: Date', 'at: Date')

    expect(changesBy(today, directory).join('\n')).toMatch(/^(.* key > .*\n?)+$/)
  })

  test('may gain options, results and codes', ({ directory }) => {
    const today = released
      .replace("'late'", "'late' | 'busy'")
      .replace('max?: number', 'max?: number | string; min?: number')
      .replaceAll('id: string', 'id: string; since: Date')
      .replace('close(): void', 'close(reason?: string): boolean')

    expect(changesBy(today, directory)).toEqual([])
  })
})
