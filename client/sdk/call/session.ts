// Makes sure that a try which the client has given up takes no effect after a later request. The
// cluster refuses every request with an older epoch (node/machine/records/sessions.ts).

import type { Ports } from './ports.ts'

const ID_BYTES = 12

export class Session {
  /** The value of the parameter `session`. Null until it is needed. */
  #text: string | null = null
  readonly #ports: Pick<Ports, 'randomFill'>
  #id = ''
  #generation = 0
  #epoch = 0

  constructor(ports: Pick<Ports, 'randomFill'>) {
    this.#ports = ports
  }

  get text(): string {
    if (this.#id === '') {
      const bytes = new Uint8Array(ID_BYTES)
      this.#ports.randomFill(bytes)
      this.#id = btoa(String.fromCharCode(...bytes)).replaceAll(/[+/]/g, '_')
    }
    this.#text ??= `${this.#id}.${this.#generation}.${this.#epoch}`
    return this.#text
  }

  /** A request with `sent` may still arrive. */
  abandon(sent: string): void {
    if (sent !== this.#text) return
    this.#epoch += 1
    this.#text = null
  }

  /** If the present value is refused, the cluster has forgotten the session, or a copy of this process uses it. */
  noteRefusal(sent: string, generation = 0): void {
    if (sent === this.#text) this.beginAnew(generation)
  }

  beginAnew(generation = 0): void {
    this.#id = ''
    this.#generation = generation
    this.#epoch = 0
    this.#text = null
  }
}
