// Runs the computing on cold blocks (machine/cold/pass.ts) in a worker thread, which exists only while it has work.

import { Reading } from '../admission/reading.ts'
import { StoreDamagedError } from '../leveldb/store-errors.ts'
import { PASS_READER, type RunPass } from '../machine/cold/pass.ts'
import { joined } from '../machine/formats/command.ts'

/** A thread takes about 20 MB, and its start as long as ten blocks. */
const IDLE_MS = 60_000

export class PassThread {
  #thread: Reading | null = null
  #timer: NodeJS.Timeout | undefined

  readonly run: RunPass = async (stored, task) => {
    clearTimeout(this.#timer)
    this.#thread ??= new Reading({ run: async (work) => work() })
    const sizes = [...stored].map(([position, { length }]) => [position, length] as const)
    try {
      const bytes = joined([...stored.values()])
      const result = await this.#thread.readElsewhere(PASS_READER, bytes, { ...task, sizes })
      if ('damage' in result) throw new StoreDamagedError(result.damage)
      return result
    } finally {
      this.#timer = setTimeout(() => void this.close(), IDLE_MS).unref()
    }
  }

  async close(): Promise<void> {
    clearTimeout(this.#timer)
    const thread = this.#thread
    this.#thread = null
    await thread?.close()
  }
}
