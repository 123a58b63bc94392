// Zoo: records, their images, and the replicated time that they live by.

import { node, type Plant } from './plant.ts'

const record = (...plant: Parameters<typeof node>): Plant => ({
  ...node(...plant),
  scenario: 'locks',
})
/**
 * Hunted where nodes die again and again, also between the image and the record of a checkpoint.
 */
const image = (...plant: Parameters<typeof node>): Plant => ({
  ...node(...plant),
  scenario: 'images',
})

/** A start does not compare the records with the digest of the checkpoint. */
const UNCHECKED = {
  file: 'node/machine/replicated-state.ts',
  find: ' || !isImageOf(start, lines)',
  put: '',
}
const unchecked = (...plant: [what: string, find: string, put: string]): Plant => ({
  ...image('machine/images.ts', ...plant),
  also: UNCHECKED,
})

export const RECORDS: readonly Plant[] = [
  unchecked(
    'a start reads all images, and not only those up to its checkpoint',
    'this.#store, imageKeysUpTo(index)',
    'this.#store, imageKeysUpTo(INDEX_MAX)',
  ),
  unchecked(
    'a record that is gone comes back with a start',
    'if (line.length === name.length + 1) records.delete(name)',
    'if (line.length === name.length + 1) continue',
  ),
  unchecked(
    'a complete image does not end the earlier ones',
    'if (name === undefined) records.clear()',
    'if (name === undefined) continue',
  ),
  image(
    'machine/replicated-state.ts',
    'earlier images go before the record of the new checkpoint is durable',
    'if (emptied !== this.#timesEmptied) return null',
    'await this.#images.recorded(checkpoint.index)',
  ),
  {
    ...image(
      'machine/replicated-state.ts',
      'changes that come while an image is written are in no image',
      'await this.#images.write(checkpoint.index, image, this.#pause)',
      `await this.#images.write(checkpoint.index, image, this.#pause)
    this.records.store.takeChanges()`,
    ),
    also: UNCHECKED,
  },
  image(
    'machine/events/decide.ts',
    'in a redo an event that was stored later counts as known',
    'const at = newestUpTo(stored, this.totals.position)',
    'const at = 0',
  ),
  record(
    'machine/replicated-state.ts',
    'the guard of a publish is checked after its events are stored',
    'if (command !== null) step.skip()',
    'if (command !== null) step.decide()',
  ),
  record(
    'machine/records/record-store.ts',
    'a lease does not wait for the two clock entries that may count time before it',
    'at: this.now.run + HOLD_MARGIN_MS + ttlMs',
    'at: this.now.run + ttlMs',
  ),
  record(
    'machine/replicated-state.ts',
    'a clock entry of an earlier term counts',
    'if (content.term === term) this.records.passTime(content)',
    'this.records.passTime(content)',
  ),
  record(
    'group/cluster-clock.ts',
    'several clock entries are on their way at once',
    'if (this.#isWriting && term === this.#term) return',
    '',
  ),
]
