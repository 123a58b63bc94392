// The routes that describe the node: the OpenAPI document, the pages that explain the API and its
// errors, and the metrics.

import { type Handler, Hono } from 'hono'
import { z } from 'zod'
import type { Metrics } from '../metrics/family.ts'
import { metricsText, PROMETHEUS_TEXT } from '../metrics/text.ts'
import { prefers } from './accept.ts'
import { answerJson } from './answer.ts'
import type { Env } from './env.ts'
import { type Described, openApiDocument } from './openapi/document.ts'
import type { Answer } from './openapi/operation.ts'
import { docsFile, docsPage } from './pages/docs.ts'
import { problemPage, problemsPage } from './pages/problems.ts'
import { route } from './route.ts'

const OPEN_METRICS = 'application/openmetrics-text; version=1.0.0; charset=utf-8'

const page: Readonly<Record<number, Answer>> = {
  200: { description: 'The page.', content: { 'text/html': { schema: z.string() } } },
}

export const TAGS = { about: 'This description, and pages for people.' }

/** `described` is asked for when somebody wants the document. By then, all routes are there. */
export function aboutRoutes(described: () => readonly Described[], metrics: Metrics) {
  return new Hono<Env>()
    .get(
      '/openapi.json',
      route('token', {
        id: 'getOpenApi',
        summary: 'This description as an OpenAPI 3.1 document',
        answer: z.looseObject({ openapi: z.string() }),
      }),
      openApi(described),
    )
    .get(
      '/openapi-formats.json',
      route('token', {
        id: 'getOpenApiFormats',
        summary: 'The description of CloudEvents and of one event per line, OpenAPI 3.1',
        answer: z.looseObject({ openapi: z.string() }),
      }),
      openApi(() => inOtherFormats(described())),
    )
    .get(
      '/docs',
      route('token', {
        id: 'getDocs',
        summary: 'This description as a page, where requests can be tried',
        answers: page,
      }),
      docsPage,
    )
    .get(
      '/docs/:file',
      route('token', {
        id: 'getDocsFile',
        summary: 'The files of that page',
        path: { schema: z.object({ file: z.string() }), example: { file: 'swagger-ui.css' } },
        answers: {
          200: {
            description: 'A script or style sheet.',
            content: {
              'text/javascript': { schema: z.string() },
              'text/css': { schema: z.string() },
            },
          },
        },
        problems: ['not_found'],
      }),
      docsFile,
    )
    .get(
      '/problems',
      route('token', {
        id: 'listProblems',
        summary: 'A page that lists all errors',
        answers: page,
      }),
      problemsPage,
    )
    .get(
      '/problems/:problem',
      route('token', {
        id: 'getProblem',
        summary: 'A page that explains one error',
        path: {
          schema: z.object({
            problem: z
              .string()
              .meta({ description: 'The code of the error, with - instead of _.' }),
          }),
          example: { problem: 'outcome-unknown' },
        },
        answers: page,
        problems: ['not_found'],
      }),
      problemPage,
    )
    .get(
      '/metrics',
      route('observe', {
        id: 'getMetrics',
        isForOps: true,
        summary: 'All metrics, for Prometheus',
        description:
          'A client that accepts OpenMetrics gets it. Every other client gets the text format of Prometheus, ' +
          'version 0.0.4. Labels never contain text from clients.',
        answers: {
          200: {
            description: 'One sample per line.',
            content: {
              'text/plain': { schema: z.string() },
              'application/openmetrics-text': { schema: z.string() },
            },
          },
        },
      }),
      async (c) => {
        const { accept } = c.env.incoming.headers
        return prefers(accept, ['application/openmetrics-text'], 'text/plain', '1.0.0')
          ? c.body(`${await metricsText(metrics, '')}# EOF\n`, 200, {
              'content-type': OPEN_METRICS,
            })
          : c.body(await metricsText(metrics, '_total'), 200, { 'content-type': PROMETHEUS_TEXT })
      },
    )
}

function openApi(described: () => readonly Described[]): Handler {
  let text: Promise<string> | null = null
  return async () => {
    text ??= openApiDocument(described()).then((document) => JSON.stringify(document))
    return answerJson(await text)
  }
}

export function inOtherFormats(described: readonly Described[]): Described[] {
  const operations = described.flatMap((capability) => Object.entries(capability.operations))
  const others = operations.flatMap(([route, { formats, ...operation }]) =>
    formats === undefined ? [] : [[route, { ...operation, ...formats }] as const],
  )
  const tags = { publish: 'POST /publish in other formats than JSON.' }
  return [{ tags, operations: Object.fromEntries(others) }]
}
