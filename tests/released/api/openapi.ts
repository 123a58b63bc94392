// Describes an OpenAPI document as one schema, in which each operation is a call.

import { type Call, type Field, objectOf, resolved, type Schema } from './schemas.ts'

export interface Document {
  readonly paths: Record<string, Record<string, Operation>>
  readonly components?: { readonly securitySchemes?: object }
}

interface Operation {
  readonly parameters?: readonly Part[]
  readonly requestBody?: Part
  readonly responses: Record<string, Part>
}

/** A parameter, a header, a body or a response. */
interface Part {
  readonly $ref?: string
  readonly name?: string
  readonly in?: string
  readonly required?: boolean
  readonly schema?: Schema
  readonly content?: Record<string, Part>
  readonly headers?: Record<string, Part>
}

export const DOCUMENTS = ['openapi.json', 'openapi-formats.json'] as const

export async function documentsOf(url: string): Promise<Record<string, Document>> {
  const documents: Record<string, Document> = {}
  for (const name of DOCUMENTS) {
    const response = await fetch(`${url}/${name}`)
    if (!response.ok) throw new Error(`GET /${name} has the status ${response.status}`)
    documents[name] = (await response.json()) as Document
  }
  return documents
}

export function schemaOfDocument(document: Document): Schema {
  const { paths, components } = document
  const fields: Field[] = []
  for (const [path, methods] of Object.entries(paths)) {
    for (const [method, operation] of Object.entries(methods))
      fields.push([`${method.toUpperCase()} ${path}`, { calls: [callOf(document, operation)] }])
  }
  for (const name of Object.keys(components?.securitySchemes ?? {}))
    fields.push([`login ${name}`, {}])
  return { ...objectOf(fields), components }
}

function callOf(document: Document, { parameters = [], requestBody, responses }: Operation): Call {
  const fieldOf = (name: string, part: Part): Field => {
    const { schema, content, headers, required } = resolved(document, part)
    return [name, schema ?? objectOf(fieldsOf({ ...content, ...headers })), required]
  }
  const fieldsOf = (parts: Record<string, Part>): Field[] =>
    Object.entries(parts).map(([name, part]) => fieldOf(name.toLowerCase(), part))

  const inputs = parameters
    .map((parameter) => resolved(document, parameter))
    .map((parameter) => fieldOf(`${parameter.in} ${parameter.name}`, parameter))
  if (requestBody !== undefined) inputs.push(fieldOf('body', requestBody))
  return { takes: objectOf(inputs), gives: objectOf(fieldsOf(responses)) }
}
