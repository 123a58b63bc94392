// Creates the OpenAPI document, which describes the HTTP API in a format for programs. The routes
// describe themselves. This file joins these descriptions.

import { readFileSync } from 'node:fs'
import { z } from 'zod'
import { ERROR_KINDS, type ErrorCode } from '../../../../client/contract/api/error-codes.ts'
import { HEADERS } from '../../../../client/contract/api/headers.ts'
import {
  IF_IDENTITY,
  ifIdentitySchema,
  SESSION,
  sessionSchema,
} from '../../../../client/contract/api/preconditions.ts'
import { PROBLEM_MEDIA_TYPE, problemSchema } from '../../../../client/contract/api/problem.ts'
import { PATTERN_RIGHTS } from '../../../../client/contract/files/clients-file.ts'
import type { Need } from '../../access/caller.ts'
import { nextTurn } from '../../admission/turns.ts'
import type { Answer, Content, Operation, Operations, Shown } from './operation.ts'

const PROBLEMS_OF_EVERY_ROUTE: readonly ErrorCode[] = ['bad_parameter', 'internal']

const SECURITY_SCHEMES = {
  token: { type: 'http', scheme: 'bearer', description: 'The token of a client.' },
  nameAndToken: {
    type: 'http',
    scheme: 'basic',
    description: 'The name of a client, and its token as the password. Browsers can send this.',
  },
}

export const RETRY_AFTER = 'Seconds after which to try again.'

const HEADERS_OF_EVERY_ANSWER: Readonly<Record<string, string>> = {
  [HEADERS.node]: 'The node that answers.',
  [HEADERS.role]: 'Its role: leader, follower, candidate or preCandidate.',
  [HEADERS.term]: 'Its term.',
  [HEADERS.leader]: 'The leader that this node knows, or empty if it knows none.',
  [HEADERS.applied]: 'The last log entry it has applied.',
  [HEADERS.position]:
    'The last position it has applied. You can use it as min_position on any node.',
}

const DESCRIPTION = `Publish an event to any node, as often as you like: it is stored once, even if nodes crash. Every answer
says what happened. An event is identified by its \`topic\` and its \`event_id\`.

Every answer, also an error, has the headers ${Object.keys(HEADERS_OF_EVERY_ANSWER)
  .map((name) => `\`${name}\``)
  .join(', ')}.
Errors have the format of RFC 9457. The \`type\` of an error is the address of [a page](./problems) that explains it.
After a 4xx, or a 503 with \`no_leader\` or \`stopping\`, the event is *certainly not stored*. After a 503 with
\`outcome_unknown\` or a lost connection, it may be stored. Then send the event again with the same id.

An operator can give each client a token and rights. Then each route needs a right, which its description names.
A request without this right is refused and has no effect.`

type Json = Record<string, unknown>

/** The operations of a capability, and the names of their groups. */
export interface Described {
  readonly tags: Readonly<Record<string, string>>
  readonly operations: Operations
}

export async function openApiDocument(capabilities: readonly Described[]): Promise<Json> {
  const schemas = new Schemas()
  const paths: Record<string, Json> = {}
  for (const { tags, operations } of capabilities) {
    const [tag = ''] = Object.keys(tags)
    for (const [key, operation] of Object.entries(operations)) {
      const [method = '', path = ''] = key.split(' ')
      const template = path.replaceAll(/:(\w+)/g, '{$1}')
      const described = operationObject({ tag, ...operation }, schemas)
      paths[template] = { ...paths[template], [method.toLowerCase()]: described }
      await nextTurn()
    }
  }
  const problem = schemas.of(problemSchema)
  return {
    openapi: '3.1.1',
    info: {
      title: 'sekali',
      version: version(),
      summary: 'Publish once or a hundred times: stored once.',
      description: DESCRIPTION,
      license: { name: 'MIT', identifier: 'MIT' },
    },
    servers: [
      { url: '/', description: 'The node that serves this document. Every other node works, too.' },
    ],
    security: [],
    tags: capabilities.flatMap(({ tags }) =>
      Object.entries(tags).map(([name, description]) => ({ name, description })),
    ),
    paths,
    components: {
      securitySchemes: SECURITY_SCHEMES,
      schemas: schemas.components,
      headers: mapValues(headersOf(capabilities), (description) => ({
        description,
        schema: { type: 'string' },
      })),
      responses: {
        problem: {
          description: 'Any other error.',
          content: { [PROBLEM_MEDIA_TYPE]: { schema: problem } },
        },
      },
    },
  }
}

function headersOf(capabilities: readonly Described[]): Readonly<Record<string, string>> {
  const answers = capabilities
    .flatMap(({ operations }) => Object.values(operations))
    .flatMap((operation) => Object.values(operation.answers))
  return Object.assign(
    { ...HEADERS_OF_EVERY_ANSWER, 'retry-after': RETRY_AFTER },
    ...answers.map((a) => a.headers),
  )
}

function operationObject(operation: Operation, schemas: Schemas): Json {
  const { id, tag, needs, summary, description, body } = operation
  const right = operation.isForHooks
    ? 'Needs a signature.'
    : (RIGHT_NEEDED[needs] ?? `Needs the right \`${needs}\`.`)
  return {
    operationId: id,
    tags: [tag],
    summary,
    description: description === undefined ? right : `${description}\n\n${right}`,
    // `{}` allows requests without a token, because a node without a CLIENTS_FILE needs none.
    security: needs === 'nothing' ? [] : [{}, { token: [] }, { nameAndToken: [] }],
    parameters: [
      ...parameters(operation.path, 'path', schemas),
      ...parameters(operation.query, 'query', schemas),
      ...parameters(preconditionsOf(operation), 'query', schemas),
      ...parameters(operation.headers, 'header', schemas),
    ],
    ...(body !== undefined && {
      requestBody: { required: true, content: contentObject(body, schemas) },
    }),
    responses: responses(operation, schemas),
  }
}

function preconditionsOf({ needs, isFenced }: Operation): Shown<z.ZodObject> | undefined {
  if (needs === 'nothing') return undefined
  const session = isFenced && { [SESSION]: sessionSchema.optional() }
  return { schema: z.object({ [IF_IDENTITY]: ifIdentitySchema.optional(), ...session }) }
}

const RIGHT_NEEDED: { readonly [Name in Need]?: string } = {
  nothing: 'Answers everybody.',
  token: 'Answers every client that has a token.',
}

function refusalsOf({ needs }: Operation): ErrorCode[] {
  if (needs === 'nothing') return []
  if (needs === 'token') return ['unauthenticated']
  const hasNames = PATTERN_RIGHTS.some((right) => right === needs)
  return ['unauthenticated', 'forbidden', ...(hasNames ? (['other_shard'] as const) : [])]
}

function parameters(
  shown: Shown<z.ZodObject> | undefined,
  place: 'path' | 'query' | 'header',
  schemas: Schemas,
): Json[] {
  if (shown === undefined) return []
  const { properties = {}, required = [] } = schemas.of(shown.schema) as {
    properties?: Record<string, Json>
    required?: string[]
  }
  const examples = (shown.example ?? {}) as Json
  return Object.entries(properties).map(([name, { description, ...schema }]) => {
    const about = { name, in: place, ...(description !== undefined && { description }) }
    const example = examples[name]
    // Pages that try requests send each `example`. So a parameter that nobody needs has none.
    if (required.includes(name)) return { ...about, required: true, schema, example }
    const shownInSchema = example === undefined ? schema : { ...schema, examples: [example] }
    return { ...about, required: false, schema: shownInSchema }
  })
}

function responses(operation: Operation, schemas: Schemas): Json {
  const found: Record<string, Json> = mapValues(operation.answers, (answer) =>
    answerObject(answer, schemas),
  )
  const problems = [...refusalsOf(operation), ...operation.problems, ...PROBLEMS_OF_EVERY_ROUTE]
  for (const [status, codes] of byStatus(operation.hasOwnErrors ? [] : problems)) {
    found[status] = problemObject(found[status], status, codes, schemas)
  }
  return { ...found, default: { $ref: '#/components/responses/problem' } }
}

function answerObject({ description, content, headers = {} }: Answer, schemas: Schemas): Json {
  return {
    description,
    headers: headerReferences({ ...HEADERS_OF_EVERY_ANSWER, ...headers }),
    ...(content !== undefined && { content: contentObject(content, schemas) }),
  }
}

function contentObject(content: Content, schemas: Schemas): Json {
  return mapValues(content, ({ schema, ...example }) => ({
    schema: schemas.of(schema),
    ...example,
  }))
}

function problemObject(
  beside: Json | undefined,
  status: number,
  codes: readonly ErrorCode[],
  schemas: Schemas,
): Json {
  const told = [...new Set(codes)].map((code) => `\`${code}\`: ${ERROR_KINDS[code].title}.`)
  const waits = codes.some((code) => ERROR_KINDS[code].retryable && status !== 408)
  return {
    description: [...(beside === undefined ? [] : [beside.description]), ...told].join('\n\n'),
    headers: headerReferences({
      ...HEADERS_OF_EVERY_ANSWER,
      ...(waits && { 'retry-after': RETRY_AFTER }),
    }),
    content: {
      ...(beside?.content as Json | undefined),
      [PROBLEM_MEDIA_TYPE]: { schema: schemas.of(problemSchema) },
    },
  }
}

function headerReferences(headers: Readonly<Record<string, string>>): Json {
  return mapValues(headers, (_, name) => ({ $ref: `#/components/headers/${name}` }))
}

function byStatus(codes: readonly ErrorCode[]): Map<number, ErrorCode[]> {
  return Map.groupBy(codes, (code) => ERROR_KINDS[code].status)
}

function mapValues<From, To>(
  record: Readonly<Record<string, From>>,
  change: (value: From, key: string) => To,
): Record<string, To> {
  return Object.fromEntries(Object.entries(record).map(([key, value]) => [key, change(value, key)]))
}

function version(): string {
  const manifest = new URL('../../../../package.json', import.meta.url)
  return JSON.parse(readFileSync(manifest, 'utf8')).version
}

class Schemas {
  readonly components: Record<string, Json> = {}

  of(schema: z.ZodType): Json {
    // With `input`, the schema allows unknown fields. So a client that is generated now still works
    // when a later release adds fields to an answer.
    const text = JSON.stringify(z.toJSONSchema(schema, { io: 'input' }))
    const {
      $schema: _,
      $defs,
      ...own
    } = JSON.parse(text.replaceAll('"#/$defs/', '"#/components/schemas/'))
    Object.assign(this.components, $defs)
    return own
  }
}
