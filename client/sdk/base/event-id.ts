// Makes event ids: UUIDv7 (RFC 9562) of 48 bits of time, a counter of 12 bits and 62 random bits.
//
// Each id is greater than the one before it, even if the clock stands still or goes back (§6.2,
// method 1). Of the ids that crypto.randomUUIDv7() makes in a row, half are less than the one before.
// Those of the package uuid rise only with the system's clock and random numbers, which the simulation
// replaces, and take 2.3 µs against 0.6.

const COUNTER_MAX = 0xfff

export interface EventIdPorts {
  /** Milliseconds since 1970. */
  wallMs(): number
  /** Fills a short array with unpredictable bytes. */
  randomFill(bytes: Uint8Array): void
}

/** Returns a function that makes an id at each call. Tests hand in time and randomness. */
export function eventIds({ wallMs, randomFill }: EventIdPorts = systemIdPorts()): () => string {
  const bytes = new Uint8Array(16)
  const view = new DataView(bytes.buffer)
  let lastMs = -1
  let counter = 0

  return () => {
    randomFill(bytes)
    const nowMs = Math.floor(wallMs())
    if (nowMs > lastMs) {
      lastMs = nowMs
      // leaves half of the range free for counting up
      counter = view.getUint16(6) & (COUNTER_MAX >> 1)
    } else if (counter < COUNTER_MAX) {
      counter += 1
    } else {
      lastMs += 1
      counter = 0
    }
    view.setUint16(0, lastMs / 2 ** 32)
    view.setUint32(2, lastMs)
    view.setUint16(6, 0x7000 | counter)
    view.setUint8(8, 0x80 | (view.getUint8(8) & 0x3f))
    return uuidOf(bytes)
  }
}

const HEX = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'))

function uuidOf(bytes: Uint8Array): string {
  let text = ''
  for (const [place, byte] of bytes.entries()) {
    if (place === 4 || place === 6 || place === 8 || place === 10) text += '-'
    text += HEX[byte]
  }
  return text
}

const POOL_BYTES = 4_096

/** Takes random bytes from the system in large pieces, because a small piece takes as long. */
export function systemIdPorts(): EventIdPorts {
  const pool = new Uint8Array(POOL_BYTES)
  let used = POOL_BYTES
  const randomFill = (bytes: Uint8Array): void => {
    if (used + bytes.length > POOL_BYTES) {
      crypto.getRandomValues(pool)
      used = 0
    }
    bytes.set(pool.subarray(used, used + bytes.length))
    used += bytes.length
  }
  return { wallMs: () => Date.now(), randomFill }
}
