// Turns lists of names, one in each line, into what is known of each. One list is mostly like the last, and a
// native comparison of many lines costs less than the lookup of one.

const NEWLINE = 0x0a
const LINES_COMPARED = [64, 8, 1]

interface Entry<Value> {
  readonly value: Value
  /** With its newline. */
  readonly bytes: number
  /** In the last list that had it. Only a hint. */
  place: number
}

export class NameLists<Value> {
  readonly #valueOf: (name: string) => Value
  readonly #byName = new Map<string, Entry<Value>>()
  #last: { lines: Buffer; starts: number[]; entries: Entry<Value>[] } = {
    lines: Buffer.alloc(0),
    starts: [],
    entries: [],
  }

  /** `read` is called once for each name. */
  constructor(read: (name: string) => Value) {
    this.#valueOf = read
  }

  /** It keeps `lines` until the next call. */
  valuesOf(lines: Buffer): Value[] {
    const entries: Entry<Value>[] = []
    const starts: number[] = []
    let at = 0
    const add = (entry: Entry<Value>): void => {
      entry.place = entries.push(entry) - 1
      starts.push(at)
      at += entry.bytes
    }
    while (at < lines.length) {
      const entry = this.#entryAt(lines, at)
      let place = entry.place + 1
      add(entry)
      for (const count of LINES_COMPARED) {
        while (this.#repeats(place, count, lines, at))
          for (const end = place + count; place < end; place++) add(this.#last.entries[place]!)
      }
    }
    this.#last = { lines, starts, entries }
    return entries.map(({ value }) => value)
  }

  /** Whether so many lines of the last list, from this place on, stand at `at`. */
  #repeats(place: number, count: number, lines: Buffer, at: number): boolean {
    const { starts, lines: earlier } = this.#last
    if (place + count >= starts.length) return false
    const end = at + starts[place + count]! - starts[place]!
    return (
      end <= lines.length &&
      lines.compare(earlier, starts[place], starts[place + count], at, end) === 0
    )
  }

  #entryAt(lines: Buffer, at: number): Entry<Value> {
    const newline = lines.indexOf(NEWLINE, at)
    const end = newline === -1 ? lines.length : newline
    const name = lines.toString('utf8', at, end)
    let entry = this.#byName.get(name)
    if (entry === undefined) {
      entry = { value: this.#valueOf(name), bytes: end + 1 - at, place: 0 }
      this.#byName.set(name, entry)
    }
    return entry
  }
}
