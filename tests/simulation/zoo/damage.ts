// Zoo: the checksums of the database, and how old data get theirs.

import { node, type Plant } from './plant.ts'

const disk = (...plant: Parameters<typeof node>): Plant => ({
  ...node(...plant),
  scenario: 'bad-disk',
})
const conversion = (...plant: Parameters<typeof node>): Plant => ({
  ...node(...plant),
  scenario: 'old-store',
})

const damagedKeys = (...plant: Parameters<typeof node>): Plant => ({
  ...node(...plant),
  scenario: 'damaged-keys',
})
const lostKeys = (...plant: Parameters<typeof node>): Plant => ({
  ...node(...plant),
  scenario: 'lost-keys',
})

export const DAMAGE: readonly Plant[] = [
  damagedKeys(
    'leveldb/verified-store.ts',
    'keys: a damaged id counts as absent',
    '&& needsEvidence(key),',
    "&& needsEvidence(key) && key[0] !== 'd'.charCodeAt(0),",
  ),
  damagedKeys(
    'leveldb/verified-store.ts',
    'keys: the end of a range of the topic index is believed',
    'needsEvidence(range.gte ?? ALL_KEYS.gte)',
    "needsEvidence(range.gte ?? ALL_KEYS.gte) && range.gte?.[0] !== 't'.charCodeAt(0)",
  ),
  {
    ...node(
      'capabilities/retention/index.ts',
      'keys: a node with shifted positions erases by position',
      "type !== 'set' && type !== 'change'",
      'false',
    ),
    scenario: 'shifted-erasure',
  },
  lostKeys(
    'group/group.ts',
    'keys: a node whose digest differs sends its snapshot',
    '!dispute.isContested() && witnesses.allowSnapshot(peer, index)',
    'true',
  ),
  lostKeys(
    'machine/basis.ts',
    'keys: a basis from before the last checkpoint is refused after a restart',
    'if (unknown.size > 0) await check',
    'if (false) await check',
  ),
  disk(
    'leveldb/checksums.ts',
    'a checksum covers the value alone, so two values may change places',
    'return continued(continued(0, key), value)',
    'return continued(0, value)',
  ),
  disk(
    'leveldb/checked-store.ts',
    'an iterator does not compare the checksums',
    'return [key, stored && checked(key, stored)]',
    'return [key, stored && stored.subarray(0, stored.length - 4)]',
  ),
  disk(
    'leveldb/checked-store.ts',
    'a read by key does not compare the checksums',
    'return found.map((stored, i) => stored && checked(keys[i]!, stored))',
    'return found.map((stored) => stored && stored.subarray(0, stored.length - 4))',
  ),
  conversion(
    'legacy/conversion.ts',
    'the mark of the conversion is written before the values',
    'const last = await this.#convert(batch)',
    `const last = await this.#convert(batch)
      const mark = store.batch()
      if (last !== null) mark.put(CONVERTED_MARK, withChecksum(CONVERTED_MARK, last))
      await mark.write({ sync: true })`,
  ),
  conversion(
    'legacy/conversion.ts',
    'a write during the conversion always gets a checksum',
    'isDone ? withChecksum(key, value) : value',
    'withChecksum(key, value)',
  ),
  conversion(
    'legacy/conversion.ts',
    'the values of the conversion are not synced',
    'await batch.write({ sync: true })\n      this.#done',
    'await batch.write()\n      this.#done',
  ),
]
