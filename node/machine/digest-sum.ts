// A checksum of many values that does not depend on their order. It is the sum of their hashes.

import { createHash, hash } from 'node:crypto'

export type DigestSum = readonly [number, number, number, number]

export const EMPTY_SUM: DigestSum = [0, 0, 0, 0]

const UINT32_RANGE = 2 ** 32

export function added(sum: DigestSum, content: string | Uint8Array): DigestSum {
  return sumOf(sum, hashOf(content))
}

export function sumOf(one: DigestSum, other: DigestSum): DigestSum {
  return total(one, 1, other)
}

export function differenceOf(one: DigestSum, other: DigestSum): DigestSum {
  return total(one, -1, other)
}

export function hashOf(content: string | Uint8Array): DigestSum {
  return sumIn(hash('sha256', content, 'binary'))
}

/** Of both parts in a row, without a copy. For small ones, the copy is faster. */
export function hashOfBoth(head: Uint8Array, rest: Uint8Array): DigestSum {
  return sumIn(createHash('sha256').update(head).update(rest).digest('binary'))
}

function sumIn(digest: string): DigestSum {
  return [uint32At(digest, 0), uint32At(digest, 4), uint32At(digest, 8), uint32At(digest, 12)]
}

function total(sum: DigestSum, sign: 1 | -1, other: DigestSum): DigestSum {
  const parts: [number, number, number, number] = [0, 0, 0, 0]
  let carry = 0
  for (let i = 0; i < 4; i++) {
    const total = sum[i]! + sign * other[i]! + carry
    carry = Math.floor(total / UINT32_RANGE)
    parts[i] = total - carry * UINT32_RANGE
  }
  return parts
}

function uint32At(digest: string, at: number): number {
  return (
    digest.charCodeAt(at) +
    digest.charCodeAt(at + 1) * 2 ** 8 +
    digest.charCodeAt(at + 2) * 2 ** 16 +
    digest.charCodeAt(at + 3) * 2 ** 24
  )
}

const HEX = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'))

/** Made after each apply, and toString(16) is slow above 2^31. */
export function digestText(sum: DigestSum): string {
  let text = ''
  for (const part of sum)
    text = `${HEX[part >>> 24]}${HEX[(part >>> 16) & 255]}${HEX[(part >>> 8) & 255]}${HEX[part & 255]}${text}`
  return text
}

export function sameDigest(a: DigestSum, b: DigestSum): boolean {
  return a.every((part, i) => part === b[i])
}
