// Reads the body of a request, and decompresses it if the client has compressed it. The size of the
// body is limited, and so is its size after decompression.
//
// `c.req.json()` and the like have no limit, and would block the node while they read a large body.

import type { IncomingHttpHeaders } from 'node:http'
import type { Readable } from 'node:stream'
import { createGunzip } from 'node:zlib'
import { SekaliError } from '../../client/errors.ts'
import type { RequestMemory } from '../admission/memory.ts'
import type { Reader } from '../admission/reading.ts'
import type { Node } from '../api.ts'
import { JSON_MEDIA_TYPE } from './answer.ts'
import type { Env } from './env.ts'

interface Unread {
  readonly headers: IncomingHttpHeaders
  readonly body: () => Promise<Uint8Array>
}

export async function readJsonBody<Result, Options>(
  { reading }: Pick<Node, 'reading'>,
  { headers, body }: Unread,
  reader: Reader<Options, Result>,
  options: Options,
): Promise<Result> {
  const type = mediaType(headers['content-type'])
  if (type !== '' && type !== JSON_MEDIA_TYPE) {
    throw new SekaliError('unsupported_media_type', `this route takes ${JSON_MEDIA_TYPE}`, {
      field: 'content-type',
    })
  }
  return reading.read(reader, await body(), options)
}

export async function readBody(
  { memory, limits: { bodyBytesMax } }: Pick<Node, 'memory' | 'limits'>,
  { incoming, outgoing }: Env['Bindings'],
): Promise<Uint8Array> {
  const { headers } = incoming
  const isZipped = isGzip(headers['content-encoding'])
  if (Number(headers['content-length'] ?? 0) > bodyBytesMax) throw bodyTooLarge(bodyBytesMax)
  // A client with HTTP/1.0 would take it for the answer.
  if (headers.expect !== undefined && incoming.httpVersion !== '1.0') outgoing.writeContinue()
  const held = memory.of(outgoing)
  const bytes = await collect(incoming, held, bodyBytesMax, bodyCut)
  return isZipped ? unzip(bytes, held, bodyBytesMax) : bytes
}

/** For a body that has already arrived. */
export async function takeBody(
  { bodyBytesMax }: Pick<Node['limits'], 'bodyBytesMax'>,
  headers: IncomingHttpHeaders,
  bytes: Uint8Array,
  held: RequestMemory,
): Promise<Uint8Array> {
  if (bytes.length > bodyBytesMax) throw bodyTooLarge(bodyBytesMax)
  held.take(bytes.length)
  return isGzip(headers['content-encoding']) ? unzip(bytes, held, bodyBytesMax) : bytes
}

async function unzip(
  bytes: Uint8Array,
  held: RequestMemory,
  bytesMax: number,
): Promise<Uint8Array> {
  const whole = createGunzip()
  whole.end(bytes)
  try {
    const unpacked = await collect(whole, held, bytesMax, notGzip)
    // zlib stops at a zero byte behind a member. Events after it would be dropped without a word.
    if (bytes.subarray(whole.bytesWritten).some((byte) => byte !== 0)) throw notGzip()
    return unpacked
  } finally {
    whole.destroy()
  }
}

function collect(
  source: Readable,
  held: RequestMemory,
  bytesMax: number,
  earlyEnd: () => SekaliError,
): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const chunks: Uint8Array[] = []
    let length = 0
    const fail = (error: unknown): void => {
      source.off('data', onData)
      reject(error)
    }
    const cut = (): void => {
      if (!source.readableEnded) fail(earlyEnd())
    }
    const onData = (chunk: Uint8Array): void => {
      length += chunk.length
      try {
        if (length > bytesMax) throw bodyTooLarge(bytesMax)
        held.take(chunk.length)
      } catch (error) {
        fail(error)
        return
      }
      chunks.push(chunk)
    }
    if (source.destroyed) cut()
    source.on('data', onData)
    source.once('end', () => resolve(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks)))
    source.once('error', cut)
    source.once('close', cut)
  })
}

function isGzip(encoding: string | undefined): boolean {
  if (encoding === undefined) return false
  const name = encoding.trim().toLowerCase()
  if (name === 'identity' || name === '') return false
  if (name === 'gzip' || name === 'x-gzip') return true
  throw new SekaliError('unsupported_media_type', 'the only content-encoding taken is gzip', {
    field: 'content-encoding',
  })
}

export function mediaType(header: string | undefined): string {
  if (header === undefined) return ''
  if (header === 'application/json') return header
  const [type, ...parameters] = header.toLowerCase().split(';')
  for (const parameter of parameters) {
    const [name, value = ''] = parameter.trim().split('=')
    if (name === 'charset' && !/^"?utf-?8"?$/.test(value)) {
      throw new SekaliError('unsupported_media_type', 'the only charset taken is utf-8', {
        field: 'content-type',
      })
    }
  }
  return type!.trim()
}

function bodyTooLarge(bytesMax: number): SekaliError {
  return new SekaliError('body_too_large', `the body is larger than ${bytesMax} bytes`, {
    limit: { name: 'bodyBytesMax', value: bytesMax },
  })
}

function bodyCut(): SekaliError {
  return new SekaliError('request_timeout', 'the connection ended before the body did')
}

function notGzip(): SekaliError {
  return new SekaliError('malformed_body', 'the body is not valid gzip', {
    field: 'content-encoding',
  })
}
