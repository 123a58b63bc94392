// Makes sure that a try which the client has given up takes no effect after a later request. The
// cluster refuses every request with an older epoch (node/machine/records/sessions.ts).

import type { Ports } from './ports.ts'

const ID_BYTES = 12

export class Session {
  readonly #ports: Pick<Ports, 'randomFill'>
  /** The id and the generation. */
  #name = ''
  #epoch = 0

  constructor(ports: Pick<Ports, 'randomFill'>) {
    this.#ports = ports
    this.#begin(0)
  }

  /** The value of the parameter `session`. */
  get text(): string {
    return `${this.#name}.${this.#epoch}`
  }

  /** A request with `sent` may still arrive. */
  abandon(sent: string): void {
    if (sent === this.text) this.#epoch += 1
  }

  /** If the present value is refused, the cluster has forgotten the session, or a copy of this process uses it. */
  noteRefusal(sent: string, generation = 0): void {
    if (sent === this.text) this.#begin(generation)
  }

  #begin(generation: number): void {
    const bytes = new Uint8Array(ID_BYTES)
    this.#ports.randomFill(bytes)
    this.#name = `${btoa(String.fromCharCode(...bytes)).replaceAll(/[+/]/g, '_')}.${generation}`
    this.#epoch = 0
  }
}
