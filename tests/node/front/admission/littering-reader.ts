// A reader for garbage.slow.test.ts. Only a major collection frees what it leaves behind.

const litter: WeakRef<Uint8Array>[] = []

export const LITTERING_READER = {
  module: import.meta.url,
  name: 'LITTERING_READER',
  /** Returns how many buffers its thread still has. */
  read(body: Uint8Array): number {
    if (body.length > 0) litter.push(new WeakRef(new Uint8Array(body)))
    return litter.filter((buffer) => buffer.deref() !== undefined).length
  },
}
