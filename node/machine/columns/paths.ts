// Which paths of payloads get columns in one segment. The first ones get them at once. The rest of the room is
// kept for paths that recur, so rare ones and ids as keys cannot take the columns of common fields.

import { mix } from '../search/tokens.ts'

const COLUMN_PATHS_MAX = 8_192
const TOPIC_PATHS_MAX = 4_096
const EAGER_SHARE = 0.5
const RECURRING_SIGHTINGS = 8
const PATH_LENGTH_MAX = 512
/** A longer path counts as several, which bounds the size of the directory. */
const PATH_LENGTH_UNIT = 96
const SIGHTING_BITS = 14
const LOOKS_LIKE_ID = /^(?:\D*\d){4}/

export class Path {
  /** The JSON around a value at this path. */
  readonly before: string
  readonly behind: string
  /** Its last key with the quotes, as the first event has spelled it. */
  readonly key: Uint8Array
  readonly hash: number
  /** Null stands for the elements of an array. */
  readonly children = new Map<string | null, Path>()
  /** By the form of the value. */
  readonly columns = [-1, -1, -1, -1, -1, -1]
  /** Events mostly have their keys in the order of the last one. */
  firstChild: Path | null = null
  nextSibling: Path | null = null
  /** The last object that had this key. */
  seenIn = 0

  constructor(before: string, behind: string, key: Uint8Array, hash: number) {
    this.before = before
    this.behind = behind
    this.key = key
    this.hash = hash
  }

  isAt(bytes: Uint8Array, from: number): boolean {
    const { key } = this
    for (let at = 1; at < key.length; at++) if (key[at] !== bytes[from + at]) return false
    return true
  }
}

export class Paths {
  readonly root = new Path('', '', new Uint8Array(0), 1)
  readonly #usedByTopic = new Map<number, number>()
  #used = 0
  /** Direct-mapped by the hash of a path that has no column yet. */
  readonly #sightings = new Map<number, { readonly hash: number; count: number }>()

  /** Null if it gets no column this time. */
  childOf(parent: Path, name: string | null, key: Uint8Array, topic: number): Path | null {
    const known = parent.children.get(name)
    if (known !== undefined) return known
    const ofTopic = this.#usedByTopic.get(topic) ?? 0
    const fill = Math.max(this.#used / COLUMN_PATHS_MAX, ofTopic / TOPIC_PATHS_MAX)
    if (fill >= 1 || parent.before.length + key.length > PATH_LENGTH_MAX) return null
    const hash = key.reduce(mix, parent.hash)
    const isEager = name === null || (fill < EAGER_SHARE && !LOOKS_LIKE_ID.test(name))
    if (!isEager && !this.#recurs(hash)) return null

    const before = parent.before + (name === null ? '[' : `{${JSON.stringify(name)}:`)
    const behind = (name === null ? ']' : '}') + parent.behind
    const path = new Path(before, behind, new Uint8Array(key), hash)
    const cost = Math.ceil(Buffer.byteLength(before) / PATH_LENGTH_UNIT)
    parent.children.set(name, path)
    this.#used += cost
    this.#usedByTopic.set(topic, ofTopic + cost)
    return path
  }

  #recurs(hash: number): boolean {
    const slot = Math.imul(hash, 0x9e3779b1) >>> (32 - SIGHTING_BITS)
    const seen = this.#sightings.get(slot)
    if (seen?.hash === hash) return ++seen.count >= RECURRING_SIGHTINGS
    // As in a majority vote, the commoner of two paths keeps the slot.
    if (seen === undefined || --seen.count === 0) this.#sightings.set(slot, { hash, count: 1 })
    return false
  }
}
