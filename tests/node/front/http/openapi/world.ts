// The API description held against the app: sends an example as it stands in the document, and reads what comes back.

import { STREAM_MEDIA_TYPE } from '../../../../../client/contract/api/subscribe.ts'
import { inOtherFormats } from '../../../../../node/front/http/about.ts'
import type { Operation, Operations } from '../../../../../node/front/http/openapi/operation.ts'
import { openNode, type Reply, startNode, type TestNode } from '../../../harness.ts'

const opened = await openNode()
await opened.close()

/** All that the document describes. */
export const DESCRIBED = opened.described
export const OPERATIONS: Operations = Object.assign({}, ...DESCRIBED.map((room) => room.operations))
export const FORMATS = inOtherFormats(DESCRIBED)

export interface Case {
  /** Which of the node's two documents shows it. */
  readonly document: 'openapi' | 'openapi-formats'
  readonly route: string
  readonly operation: Operation
  /** Of the body. */
  readonly type: string | undefined
}

const casesOf = (document: Case['document'], operations: Operations): Case[] =>
  Object.entries(operations).flatMap(([route, operation]) =>
    (operation.body === undefined ? [undefined] : Object.keys(operation.body)).map((type) => {
      return { document, route, operation, type }
    }),
  )

/** In the order of the routes. Later examples need what earlier ones have written. */
export const CASES: readonly Case[] = [
  // The example of a replay names the event at position 1.
  ...casesOf('openapi', { 'POST /publish': OPERATIONS['POST /publish']! }).slice(0, 1),
  ...casesOf('openapi-formats', FORMATS[0]!.operations),
  ...casesOf('openapi', OPERATIONS),
]

/** What the examples of reads were written for: a node that has been through the examples of publishes. */
export async function nodeWithExamples(): Promise<TestNode> {
  const node = await startNode()
  for (const one of CASES) if (one.route === 'POST /publish') await send(node, one)
  return node
}

export async function send(
  node: TestNode,
  { route, operation, type }: Case,
  more: Record<string, string> = {},
): Promise<Reply> {
  const { path = {}, query = {}, headers: shown = {} } = examplesOf(operation)
  const [method = '', template = ''] = route.split(' ')
  const filled = template.replaceAll(/:(\w+)/g, (_, name) => encodeURIComponent(path[name]!))
  const parameters = new URLSearchParams()
  for (const [name, value] of Object.entries(query)) parameters.set(name, String(value))
  const isBinaryCloudEvent = type === 'text/plain'
  const headers = new Headers({
    ...(type === undefined || isBinaryCloudEvent || operation.isForHooks ? shown : {}),
    ...more,
  })
  // A stream does not end. The question for its headers does.
  const isStream = operation.answers[200]?.content?.[STREAM_MEDIA_TYPE] !== undefined
  const init: RequestInit = { method: isStream ? 'HEAD' : method, headers }
  if (type !== undefined) {
    headers.set('content-type', type)
    const value = operation.body![type]!.example
    init.body = typeof value === 'string' ? value : JSON.stringify(value)
  }
  return node.request(parameters.size === 0 ? filled : `${filled}?${parameters}`, init)
}

function examplesOf(operation: Operation): {
  [Place in 'path' | 'query' | 'headers']?: Record<string, string>
} {
  const places = (['path', 'query', 'headers'] as const).flatMap((place) => {
    const example = operation[place]?.example
    return example === undefined ? [] : [[place, example]]
  })
  return Object.fromEntries(places)
}
