// What a kind of step is, and the values that several kinds draw.

import * as fc from 'fast-check'
import { type Model, TOPICS } from '../model.ts'
import type { World } from '../world.ts'

export interface Step {
  /** For the report. */
  readonly parameters: object
  readonly isPossible: (model: Model) => boolean
  readonly run: (model: Model, world: World) => Promise<void>
}

export type Kinds = Record<string, fc.Arbitrary<Step>>

export function kind<Parameters extends object>(
  parameters: { [Name in keyof Parameters]: fc.Arbitrary<Parameters[Name]> },
  run: (drawn: NoInfer<Parameters>, model: Model, world: World) => Promise<void>,
  isPossible: (drawn: NoInfer<Parameters>, model: Model) => boolean = () => true,
): fc.Arbitrary<Step> {
  return (fc.record(parameters) as fc.Arbitrary<Parameters>).map((drawn) => ({
    parameters: drawn,
    isPossible: (model) => isPossible(drawn, model),
    run: (model, world) => run(drawn, model, world),
  }))
}

export const oneOf = fc.constantFrom
export const topic = oneOf<string>(...TOPICS)
export const wildcard = oneOf<string>('**', 'a.**', 'b.*', '*.x')
export const pattern = fc.oneof(topic, wildcard)
/** Picks an item of a list whose length only the run knows. */
export const pick = fc.nat(11)
export const picked = <Item>(items: readonly Item[], choice: number): Item =>
  items[choice % items.length]!

export const hasRoom = (_: unknown, model: Model): boolean =>
  !model.shards.some(({ isFull }) => isFull)
