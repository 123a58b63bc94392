// Binary formats as text, so that a part can be repeated and the lengths around it stay right.

const [OPEN, CLOSE, COMMA] = Buffer.from('{},')

/** `5{…}` is a field with a length, by its number in hex. Commas are left out, and all else is bytes. */
export function protobuf(text: string): Buffer {
  const from = Buffer.from(text, 'latin1')
  // It is written from its end, where the length of each field is known before its head.
  const out = Buffer.allocUnsafe(2 * from.length)
  const ends: number[] = []
  let at = out.length
  for (let place = from.length - 1; place >= 0; place -= 1) {
    const byte = from[place]!
    if (byte === CLOSE) ends.push(at)
    else if (byte === OPEN) {
      const head = [8 * Number.parseInt(text[--place] ?? '', 16) + 2]
      let length = (ends.pop() ?? at) - at
      for (; length > 127; length >>>= 7) head.push(length | 128)
      at -= head.push(length)
      out.set(head, at)
    } else if (byte !== COMMA) out[--at] = byte
  }
  return out.subarray(at)
}

/** `{…}` is an array, and each of its items is the bytes of a value. */
export function messagePack(text: string): Buffer {
  const from = Buffer.from(text, 'latin1')
  const out = Buffer.allocUnsafe(5 * from.length)
  const counts: number[] = []
  let at = out.length
  for (let place = from.length - 1; place >= 0; place -= 1) {
    const byte = from[place]!
    if (byte === CLOSE) counts.push(from[place - 1] === OPEN ? 0 : 1)
    else if (byte === COMMA) counts[counts.length - 1]! += 1
    else if (byte !== OPEN) out[--at] = byte
    else {
      const count = counts.pop() ?? 0
      if (count >= 16) at = out.writeUInt32BE(count, at - 4) - 4
      out[--at] = count < 16 ? 0x90 + count : 0xdd
    }
  }
  return out.subarray(at)
}

/** With the length of its body in place of `LENGTH`. */
export function httpRequest(text: string): Buffer {
  const body = text.slice(text.indexOf('\r\n\r\n') + 4)
  return Buffer.from(text.replace('LENGTH', String(Buffer.byteLength(body))))
}
