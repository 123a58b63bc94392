// Memory for the arrays of the one segment that a thread evaluates. New arrays would keep the collector busy.

const ARENA_BYTES = 4 * 1024 * 1024

interface ArrayType<Numbers> {
  readonly BYTES_PER_ELEMENT: number
  new (buffer: ArrayBuffer, offset: number, length: number): Numbers
}

let arena: ArrayBuffer | undefined
let used = 0

/** Its content is arbitrary. It is valid until returnAll(), so its user must not await. */
export function borrow<Numbers>(Type: ArrayType<Numbers>, length: number): Numbers {
  const bytes = 8 * Math.ceil((length * Type.BYTES_PER_ELEMENT) / 8)
  if (used + bytes > ARENA_BYTES) return new Type(new ArrayBuffer(bytes), 0, length)
  arena ??= new ArrayBuffer(ARENA_BYTES)
  used += bytes
  return new Type(arena, used - bytes, length)
}

export function returnAll(): void {
  used = 0
}
