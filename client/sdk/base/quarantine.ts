// A suspect is a message whose earlier workers have vanished: it may be what kills them. All workers
// of a process die together, so a process holds one suspect at a time. Otherwise the same innocent
// messages would fail with it until they are dead, too.

import type { Message } from '../../contract/api/queue.ts'

export class Quarantine {
  #suspect: Message | null = null

  /** False if the process holds another suspect. */
  admit(message: Message): boolean {
    if (message.suspect !== true) return true
    this.#suspect ??= message
    return this.#suspect === message
  }

  /** True if the process holds a suspect that is not among these messages. */
  isTaken(ending: readonly Message[] = []): boolean {
    return this.#suspect !== null && !ending.includes(this.#suspect)
  }

  release(messages: readonly Message[]): void {
    if (!this.isTaken(messages)) this.#suspect = null
  }
}
