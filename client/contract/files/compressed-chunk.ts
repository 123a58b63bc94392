// A chunk of events (backup.ts) in its compressed form, for backups and snapshots:
//
//   size of the chunk u32 · fingerprints u32 · 16 bytes for each · the chunk as a zstd frame
//
// In the frame, fingerprints are zeros. They are random, and would spoil the Huffman code of the text.
// Any other bytes, such as records, come back unchanged, too: no byte that leads to a fingerprint is part of one.

/** It may free the buffer of `content`. */
export type Compress = (content: Uint8Array) => Promise<Uint8Array>
/** `bytes`: the size of the content. Null if the frame is damaged. */
export type Decompress = (frame: Uint8Array, bytes: number) => Promise<Uint8Array | null>

/** If a size is damaged, the reader must not allocate or wait for billions of bytes. */
export const CHUNK_BYTES_MAX = 256 * 1024 * 1024

const SIZE_BYTES = 4
const HEAD_BYTES = 2 * SIZE_BYTES
const VALUES_AT = 6
/** The items of a value: size u32 · kind u8 · fingerprint · the rest. One for deleted events is shorter. */
const ITEMS_AT = 27
const FINGERPRINT_AT = 5
const FINGERPRINT_BYTES = 16

export async function compressedChunk(chunk: Uint8Array, compress: Compress): Promise<Uint8Array> {
  const content = new Uint8Array(chunk)
  const places = fingerprintsIn(viewOf(content))
  const head = new Uint8Array(HEAD_BYTES + places.length * FINGERPRINT_BYTES)
  viewOf(head).setUint32(0, chunk.length)
  viewOf(head).setUint32(SIZE_BYTES, places.length)
  swapFingerprints(viewOf(head), viewOf(content), places)
  const frame = await compress(content)
  const whole = new Uint8Array(head.length + frame.length)
  whole.set(head)
  whole.set(frame, head.length)
  return whole
}

/** Null if these bytes are no compressed chunk. */
export async function expandedChunk(
  whole: Uint8Array,
  decompress: Decompress,
): Promise<Uint8Array | null> {
  if (whole.length < HEAD_BYTES) return null
  const [bytes, count] = [viewOf(whole).getUint32(0), viewOf(whole).getUint32(SIZE_BYTES)]
  const frameAt = HEAD_BYTES + count * FINGERPRINT_BYTES
  if (bytes > CHUNK_BYTES_MAX || frameAt > whole.length) return null
  const content = await decompress(whole.subarray(frameAt), bytes)
  if (content?.length !== bytes) return null
  const places = fingerprintsIn(viewOf(content))
  if (places.length !== count) return null
  swapFingerprints(viewOf(new Uint8Array(whole.subarray(0, frameAt))), viewOf(content), places)
  return content
}

function fingerprintsIn(chunk: DataView): number[] {
  const places: number[] = []
  for (let value = VALUES_AT; value + SIZE_BYTES <= chunk.byteLength;) {
    const end = Math.min(chunk.byteLength, value + SIZE_BYTES + chunk.getUint32(value))
    for (let item = value + SIZE_BYTES + ITEMS_AT; item + SIZE_BYTES <= end;) {
      const size = chunk.getUint32(item)
      if (size < SIZE_BYTES || item + size > end) break
      if (size >= FINGERPRINT_AT + FINGERPRINT_BYTES) places.push(item + FINGERPRINT_AT)
      item += size
    }
    value = end
  }
  return places
}

/** Word by word: for so few bytes, a native call takes longer. */
function swapFingerprints(head: DataView, content: DataView, places: readonly number[]): void {
  let at = HEAD_BYTES
  for (const place of places) {
    for (let word = place; word < place + FINGERPRINT_BYTES; word += 4, at += 4) {
      const held = head.getInt32(at)
      head.setInt32(at, content.getInt32(word))
      content.setInt32(word, held)
    }
  }
}

export const viewOf = ({ buffer, byteOffset, length }: Uint8Array): DataView =>
  new DataView(buffer, byteOffset, length)
