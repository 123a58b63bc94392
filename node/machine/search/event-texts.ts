// Reads an event once for all texts that are wanted of it.

import { hasEscape } from '../../../client/contract/logs/colours.mjs'
import type { EventCursor } from '../formats/command.ts'
import type { ValueTest } from './column.ts'
import { Texts, type TextsOptions } from './texts.ts'

/** The JSON to read. Null stands for the payload. */
type Render = (event: EventCursor, position: number) => Uint8Array | null

export class EventTexts {
  readonly #options: TextsOptions
  readonly #texts: Texts
  readonly #render: Render | undefined
  /** For the texts that ask for a colour code itself. */
  #coloured: EventTexts | undefined
  #position = 0

  constructor(options: TextsOptions, render?: Render) {
    this.#options = options
    this.#texts = new Texts(options)
    this.#render = render
  }

  /** The same test for any JSON value. */
  inJson(text: string): ValueTest {
    const texts = new Texts({ ...this.#options, withColours: hasEscape(text) })
    const wanted = texts.wanted(text)
    return (bytes, from, to) => {
      texts.read(bytes, from, to)
      return texts.has(wanted)
    }
  }

  /** `skipped` is that of Texts#has. */
  having(text: string): (event: EventCursor, position: number, skipped?: number) => boolean {
    if (hasEscape(text) && !this.#options.withColours) {
      this.#coloured ??= new EventTexts({ ...this.#options, withColours: true }, this.#render)
      return this.#coloured.having(text)
    }
    const wanted = this.#texts.wanted(text)
    return (event, position, skipped) => {
      if (position !== this.#position) {
        const json = this.#render?.(event, position)
        if (json) this.#texts.read(json, 0, json.length)
        else this.#texts.read(event.bytes, event.payloadAt, event.end)
        this.#position = position
      }
      return this.#texts.has(wanted, skipped)
    }
  }
}
