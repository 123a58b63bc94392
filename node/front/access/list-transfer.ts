// Copies the list of clients from a peer, in the little room that reports have.
//
// The receiver names the digests of the parts that it has. The sender compresses the other parts, and
// sends one piece with each report. The receiver repeats its request until it is done, so that the
// sender goes back to a piece that was lost.

import { deflateRawSync, inflateRawSync } from 'node:zlib'
import { z } from 'zod'
import { shortHash } from '../../util/short-hash.ts'
import { ClientList, PARTS } from './client-list.ts'
import type { Usage } from './usage.ts'

const INFLATED_BYTES_MAX = 256 * 1024 * 1024

/** `at` counts characters of the compressed text, which is in base64. */
export const requestSchema = z.object({
  from: z.string(),
  digest: z.string(),
  has: z.array(z.string()).length(PARTS),
  at: z.int().nonnegative(),
})
export const pieceSchema = z.object({
  id: z.string(),
  at: z.int().nonnegative(),
  length: z.int(),
  text: z.string(),
})
/** Null stands for a part that the receiver has. */
const partsSchema = z.array(z.string().nullable()).length(PARTS)

export type ListRequest = z.infer<typeof requestSchema>
export type Piece = z.infer<typeof pieceSchema>

/** Receivers that ask for the same share the pieces. */
const idOf = ({ digest, has }: ListRequest): string => shortHash([digest, ...has].join())

export class ListSender {
  readonly #queue = new Map<string, { readonly text: string; at: number }>()

  get isSending(): boolean {
    return this.#queue.size > 0
  }

  asked(request: ListRequest, list: ClientList): void {
    if (request.digest !== list.digest) return
    this.#queue.getOrInsertComputed(idOf(request), () => {
      const parts = list.parts.map((part, place) =>
        list.partDigests[place] === request.has[place] ? null : part,
      )
      return { text: deflateRawSync(JSON.stringify(parts)).toString('base64'), at: request.at }
    })
  }

  next(lengthMax: number): Piece | undefined {
    const [first] = this.#queue
    if (first === undefined) return undefined
    const [id, sending] = first
    const { at, text } = sending
    sending.at += Math.max(0, lengthMax)
    // Without room, the next request tries again.
    if (sending.at >= text.length || sending.at === at) this.#queue.delete(id)
    return { id, at, length: text.length, text: text.slice(at, sending.at) }
  }
}

export class ListDownload {
  readonly from: string
  readonly digest: string
  readonly #base: ClientList
  #text = ''

  constructor(from: string, digest: string, base: ClientList) {
    this.from = from
    this.digest = digest
    this.#base = base
  }

  get request(): ListRequest {
    const { from, digest } = this
    return { from, digest, has: [...this.#base.partDigests], at: this.#text.length }
  }

  /** Returns the list after its last piece. If that makes no sense, the download begins again. */
  take({ id, at, length, text }: Piece, usage: Usage): ClientList | null {
    if (id !== idOf(this.request) || at !== this.#text.length) return null
    this.#text += text
    if (this.#text.length < length) return null
    const compressed = Buffer.from(this.#text, 'base64')
    this.#text = ''
    try {
      const json = inflateRawSync(compressed, { maxOutputLength: INFLATED_BYTES_MAX }).toString()
      const parts = partsSchema
        .parse(JSON.parse(json))
        .map((part, place) => part ?? this.#base.parts[place]!)
      const list = new ClientList(parts, () => usage)
      return list.digest === this.digest ? list : null
    } catch {
      return null
    }
  }
}
