// Reads the body of a request, and decompresses it if the client has compressed it. The size of the
// body is limited, and so is its size after decompression.
//
// `c.req.json()` and the like have no limit, and would block the node while they read a large body.

import type { IncomingHttpHeaders, IncomingMessage } from 'node:http'
import type { Readable } from 'node:stream'
import { SekaliError } from '../../../client/errors.ts'
import { free, type RequestMemory } from '../admission/memory.ts'
import type { Reader } from '../admission/reading.ts'
import type { Node } from '../api.ts'
import { JSON_MEDIA_TYPE } from './answer.ts'
import { CODINGS, type Coding, checkEnd, codingOf, undecodable, unpacking } from './codings.ts'
import type { Env } from './env.ts'
import { UnpackingSlots } from './unpacking-slots.ts'

const EMPTY: Uint8Array = Buffer.alloc(0)
/** For the process, like the threads of zlib. */
const SLOTS = new UnpackingSlots()

/** Requests whose route ends a slow body itself. The server's timeout spares them until their answer. */
export const TIMED_BY_ROUTE = new WeakSet<IncomingMessage>()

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
  env: Env['Bindings'],
  contentEncoding = env.incoming.headers['content-encoding'],
): Promise<Uint8Array> {
  const coding = knownCoding(contentEncoding)
  const held = memory.of(env.outgoing)
  const bytes = await readSentBytes(env, held, bodyBytesMax)
  return coding === null ? bytes : SLOTS.run(() => unpack(bytes, coding, held, bodyBytesMax))
}

/** The body as it was sent, compressed or not. */
export async function readSentBytes(
  { incoming, outgoing }: Env['Bindings'],
  held: RequestMemory,
  bytesMax: number,
): Promise<Uint8Array> {
  const { headers } = incoming
  if (Number(headers['content-length'] ?? 0) > bytesMax) throw bodyTooLarge(bytesMax)
  // A client with HTTP/1.0 would take it for the answer.
  if (headers.expect !== undefined && incoming.httpVersion !== '1.0') outgoing.writeContinue()
  return collect(incoming, held, bytesMax, bodyCut)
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
  const coding = knownCoding(headers['content-encoding'])
  return coding === null ? bytes : SLOTS.run(() => unpack(bytes, coding, held, bodyBytesMax))
}

async function unpack(
  bytes: Uint8Array,
  coding: Coding,
  held: RequestMemory,
  bytesMax: number,
): Promise<Uint8Array> {
  const stream = unpacking(bytes, coding, bytesMax)
  if (stream === null) throw bodyTooLarge(bytesMax)
  try {
    const whole = await collect(stream, held, bytesMax, () => undecodable(coding))
    checkEnd(bytes, coding, stream.bytesWritten)
    return whole
  } finally {
    stream.destroy()
  }
}

/**
 * Copies each chunk at once into a buffer that doubles. A list of the chunks would outlive them as
 * garbage of the body's size, or of a hundred times that if each has one byte.
 */
function collect(
  source: Readable,
  held: RequestMemory,
  bytesMax: number,
  earlyEnd: () => SekaliError,
): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    let [body, length, isOwn] = [EMPTY, 0, false]
    const fail = (error: unknown): void => {
      source.off('data', onData)
      if (isOwn) free(body)
      ;[body, length, isOwn] = [EMPTY, 0, false]
      reject(error)
    }
    const cut = (): void => {
      if (!source.readableEnded) fail(earlyEnd())
    }
    const onData = (chunk: Uint8Array): void => {
      const needed = length + chunk.length
      try {
        if (needed > bytesMax) throw bodyTooLarge(bytesMax)
        held.take(chunk.length)
      } catch (error) {
        return fail(error)
      }
      if (length > 0 && needed > body.length) {
        const larger = Buffer.allocUnsafeSlow(Math.min(bytesMax, Math.max(needed, 2 * length)))
        larger.set(body.subarray(0, length))
        if (isOwn) free(body)
        ;[body, isOwn] = [larger, true]
      }
      if (length === 0) body = chunk
      else body.set(chunk, length)
      length = needed
    }
    if (source.destroyed) cut()
    source.on('data', onData)
    source.once('end', () => resolve(isOwn ? body.subarray(0, length) : body))
    source.once('error', cut)
    source.once('close', cut)
  })
}

function knownCoding(header: string | undefined): Coding | null {
  const coding = header === undefined ? null : codingOf(header)
  if (coding !== undefined) return coding
  const detail = `the content-encoding must be one of ${CODINGS.join(', ')}`
  throw new SekaliError('unsupported_media_type', detail, { field: 'content-encoding' })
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

export function bodyTooLarge(bytesMax: number): SekaliError {
  return new SekaliError('body_too_large', `the body is larger than ${bytesMax} bytes`, {
    limit: { name: 'bodyBytesMax', value: bytesMax },
  })
}

function bodyCut(): SekaliError {
  return new SekaliError('request_timeout', 'the connection ended before the body did')
}
