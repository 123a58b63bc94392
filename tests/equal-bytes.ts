// Runs before each test file. Vitest compares buffers byte by byte, a thousand times slower than Node.js does.

import { expect } from 'vitest'

/** Vitest decides all other cases. */
function areSameBytes(one: unknown, other: unknown): true | undefined {
  if (!(one instanceof Uint8Array && other instanceof Uint8Array)) return undefined
  return (one.constructor === other.constructor && Buffer.compare(one, other) === 0) || undefined
}

// The files of a project may share one process, and its testers.
const ADDED = Symbol.for('sekali.equal-bytes')
if (!(ADDED in globalThis)) expect.addEqualityTesters([areSameBytes])
Object.assign(globalThis, { [ADDED]: true })
