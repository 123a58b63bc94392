// The API description is true: every route stands in it, every example happens as it is shown, and no answer holds what is
// not described.

import { Ajv2020 } from 'ajv/dist/2020.js'
import { describe, expect, test } from 'vitest'
import { ERROR_KINDS, type ErrorCode } from '../../../../../client/contract/api/error-codes.ts'
import { nextTurn } from '../../../../../node/front/admission/turns.ts'
import { openApiDocument } from '../../../../../node/front/http/openapi/document.ts'
import { startNode } from '../../../harness.ts'
import { CASES, type Case, DESCRIBED, FORMATS, OPERATIONS, send } from './world.ts'

/** Errors that come before a route is found, or from the SDK alone. */
const OF_NO_ROUTE: readonly ErrorCode[] = [
  ...(['malformed_request', 'method_not_allowed', 'headers_too_large', 'unreachable'] as const),
  ...(['bad_parameter', 'internal', 'foreign_origin', 'wrong_host'] as const), // of every route
  'unauthenticated', // of every route that needs a token
]

/** Read as whoever gets it would. */
const document = JSON.parse(JSON.stringify(await openApiDocument(DESCRIBED)))

const formats = JSON.parse(JSON.stringify(await openApiDocument(FORMATS)))

/** The documents as schemas, with every object closed that does not say it is open. */
const ajv = new Ajv2020({ strict: false, validateFormats: false, allErrors: true })
ajv.addSchema(closed(document) as object, 'openapi')
ajv.addSchema(closed(formats) as object, 'openapi-formats')

function closed(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(closed)
  if (typeof value !== 'object' || value === null) return value
  const entries = Object.entries(value).map(([key, part]) => [key, closed(part)])
  const made = Object.fromEntries(entries)
  const isOpenObject = made.type === 'object' && made.properties !== undefined
  return isOpenObject ? { additionalProperties: false, ...made } : made
}

function faults([name, ...pointer]: readonly string[], value: unknown): unknown {
  const path = pointer.map((part) => part.replaceAll('~', '~0').replaceAll('/', '~1')).join('/')
  const validate = ajv.getSchema(`${name}#/${encodeURI(path)}`)
  if (validate === undefined) throw new Error(`nothing stands at ${path}`)
  validate(value)
  return validate.errors ?? []
}

function place({ document, route }: Case): string[] {
  const [method = '', path = ''] = route.split(' ')
  return [document, 'paths', path.replaceAll(/:(\w+)/g, '{$1}'), method.toLowerCase()]
}

test('every operation stands in a group of its own room', () => {
  for (const { tags, operations } of DESCRIBED) {
    const names: unknown[] = [undefined, ...Object.keys(tags)]
    for (const { tag } of Object.values(operations)) expect(names).toContain(tag)
  }
})

test('every error stands where it can be answered', () => {
  const described = new Set(Object.values(OPERATIONS).flatMap(({ problems }) => problems))

  const missing = (Object.keys(ERROR_KINDS) as ErrorCode[]).filter((code) => !described.has(code))

  expect(missing.toSorted()).toEqual(OF_NO_ROUTE.toSorted())
})

test('every example works, in the order of the routes, and its answer is what the schema says', async () => {
  const node = await startNode()
  node.newcomers.push({ node_id: 'n4', peer_url: 'http://n4.test:9001', newest_log_format: 4 })

  for (const one of CASES) {
    const name = `${one.route} ${one.type ?? ''}`
    const reply = await send(node, one)
    node.clock.advance(1) // a new cluster soon uses the newest log format
    expect(reply, name).toMatchObject({ status: expect.toSatisfy((status) => status < 300) })
    const mediaType = reply.headers.get('content-type')?.split(';')[0]
    if (mediaType === undefined || reply.text === '') continue
    const at = [...place(one), 'responses', String(reply.status), 'content', mediaType, 'schema']
    expect(faults(at, reply.body ?? reply.text), name).toEqual([])
  }
  expect(node.faults).toEqual([])
})

describe('an example is what its schema says', () => {
  test.each(CASES.filter(({ type }) => type !== undefined))('the $type body of $route', (one) => {
    const at = [...place(one), 'requestBody', 'content', one.type!, 'schema']

    expect(faults(at, one.operation.body![one.type!]!.example)).toEqual([])
  })

  test('the schemas refuse what they do not describe', () => {
    const answer = ['openapi', 'paths', '/topics', 'get', 'responses', '200', 'content']

    expect(
      faults([...answer, 'application/json', 'schema'], { topics: [], next: null, x: 1 }),
    ).toEqual([expect.objectContaining({ keyword: 'additionalProperties' })])
  })
})

test('a page that lets requests be tried is not told to send what is optional', () => {
  const paths: readonly (typeof document)[] = Object.values(document.paths)
  const operations: readonly (typeof document)[] = paths.flatMap((path) => Object.values(path))
  const parameters = operations.flatMap(({ parameters }) => parameters)

  expect(parameters.length).toBeGreaterThan(20)
  for (const { required, example, examples } of parameters) {
    expect(examples).toBeUndefined()
    expect(example !== undefined).toBe(required)
  }
})

test('a node does other work while it makes the document', async () => {
  const made = openApiDocument(DESCRIBED).then(() => 'made')

  expect(await Promise.race([made, nextTurn().then(() => 'other work')])).toBe('other work')
})

test('the node serves both documents', async () => {
  const node = await startNode()

  expect((await node.request('/openapi-formats.json')).body).toEqual(formats)

  const reply = await node.request('/openapi.json')

  expect(reply.headers.get('content-type')).toBe('application/json')
  expect(reply.body).toEqual(document)
  expect(reply.body.info.version).toMatch(/^\d+\.\d+\.\d+$/)
})
