// The two worker threads of the store. One packs cold blocks and builds their columns (machine/cold/pass.ts), and
// the other searches columns (machine/queries/select.ts). Each exists only while it has work.

import { Reading } from '../front/admission/reading.ts'
import { StoreDamagedError } from '../leveldb/store-errors.ts'
import { PASS_READER, type RunPass } from '../machine/cold/pass.ts'
import { joined } from '../machine/formats/command.ts'
import type { RunSelect } from '../machine/queries/select.ts'
import { SELECT_READER, type SelectCall } from '../machine/queries/select-reader.ts'

/** A thread takes about 20 MB. A person waits for the start of the one that searches. */
const IDLE_MS = { pass: 60_000, select: 600_000 }

class IdlingThread {
  readonly #idleMs: number
  #thread: Reading | null = null
  #timer: NodeJS.Timeout | undefined
  #users = 0

  constructor(idleMs: number) {
    this.#idleMs = idleMs
  }

  async use<T>(work: (thread: Reading) => Promise<T>): Promise<T> {
    clearTimeout(this.#timer)
    this.#thread ??= new Reading({ run: async (read) => read() }, { isSteady: true })
    this.#users += 1
    try {
      return await work(this.#thread)
    } finally {
      if (--this.#users === 0)
        this.#timer = setTimeout(() => void this.close(), this.#idleMs).unref()
    }
  }

  async close(): Promise<void> {
    clearTimeout(this.#timer)
    const thread = this.#thread
    this.#thread = null
    await thread?.close()
  }
}

export class StoreThreads {
  readonly #passing = new IdlingThread(IDLE_MS.pass)
  readonly #selecting = new IdlingThread(IDLE_MS.select)
  #lastId = 0

  readonly pass: RunPass = (stored, task) =>
    this.#passing.use(async (thread) => {
      const sizes = [...stored].map(([position, { length }]) => [position, length] as const)
      const result = await thread.readElsewhere(PASS_READER, joined([...stored.values()]), {
        ...task,
        sizes,
      })
      if ('damage' in result) throw new StoreDamagedError(result.damage)
      return result
    })

  readonly select: RunSelect = (task, read) =>
    this.#selecting.use(async (thread) => {
      const id = ++this.#lastId
      const call = (given: Omit<SelectCall, 'id'>, parts: readonly Uint8Array[] = []) =>
        thread.readElsewhere(SELECT_READER, joined(parts), { id, ...given })
      let step = await call({ task })
      while (step !== null && !step.done) {
        const parts = await read(step.value).catch(async (error) => {
          await call({})
          throw error
        })
        step = await (parts === null
          ? call({})
          : call({ sizes: parts.map(({ length }) => length) }, parts))
      }
      return step?.value ?? null
    })

  async close(): Promise<void> {
    await Promise.all([this.#passing.close(), this.#selecting.close()])
  }
}
