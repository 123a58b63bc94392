// Runs one case after another, in a process with a small heap, until run.ts ends it. A seed decides a case.
// Each step is announced before it begins, because it may end in a hang or kill this process.

import { writeSync } from 'node:fs'
import { REQUEST_LIMITS } from '../../client/contract/api/limits.ts'
import { SekaliError } from '../../client/errors.ts'
import { Random } from '../../raft/core/random.ts'
import { type Below, mutated, type Pump, pick, pumpOf, pumpsOfCharacters } from './inputs.ts'
import { TARGETS, type Target } from './targets.ts'

export interface Note {
  readonly seed: number
  readonly target: string
  readonly step: string
  readonly fault?: string
}

const MUTATIONS = 40
/** One case in so many tries every character of its sample. */
const SCREENING = { every: 10, times: 5_000 }
const TIMES = [1_000, 10_000, 100_000]
/** A step is too slow if it is all of these: not short, slow for its size, and slower for it than the step before. */
const SLOW = { ms: 30, nsPerByte: 1_000, growth: 3, tries: 3 }
/** With more heap than this, the input is tried at the largest size that the product takes. */
const GREEDY = { bytes: 2_000_000, perByte: 8 }
/** Buffers are outside the heap. This includes the fuzzer's own. */
const RESIDENT_KIB_MAX = 768 * 1024

const [first, last, ...names] = process.argv.slice(2)
let current: Note

function tell(change: Partial<Note>): void {
  current = { ...current, ...change }
  writeSync(3, `${JSON.stringify(current)}\n`)
}

/** Returns whether the input was taken. */
async function parse({ parse, refusal = SekaliError }: Target, bytes: Buffer): Promise<boolean> {
  try {
    await parse(bytes)
    return true
  } catch (error) {
    if (error instanceof refusal || error instanceof SekaliError) return false
    throw error
  }
}

function encoded({ encode = Buffer.from }: Target, text: string): Buffer | null {
  try {
    return encode(text)
  } catch {
    return null
  }
}

/** Null if the text is no input, or too large. */
async function measure(target: Target, text: () => string) {
  const bytes = encoded(target, text())
  if (bytes === null || bytes.length > bytesMaxOf(target)) return null
  const input = target.pack?.(bytes) ?? bytes
  const [heapBefore, before] = [process.memoryUsage().heapUsed, process.cpuUsage()]
  await parse(target, input)
  const { user, system } = process.cpuUsage(before)
  const heapBytes = process.memoryUsage().heapUsed - heapBefore
  if (process.resourceUsage().maxRSS > RESIDENT_KIB_MAX) throw new Error('too much resident memory')
  const ms = (user + system) / 1_000
  return { ms, nsPerByte: (1e6 * ms) / bytes.length, heapBytes, bytes: bytes.length }
}

const bytesMaxOf = ({ bytesMax = REQUEST_LIMITS.bodyBytesMax }: Target): number => bytesMax

/** The best of a few tries, if the first looks slow: the collector and the compiler take time, too. */
async function linear(target: Target, text: () => string, nsPerByteBefore: number) {
  for (let tries = 1; ; tries += 1) {
    const cost = await measure(target, text)
    const nsPerByteMax = Math.max(SLOW.nsPerByte, SLOW.growth * nsPerByteBefore)
    if (cost === null || cost.ms < SLOW.ms || cost.nsPerByte < nsPerByteMax) return cost
    if (tries < SLOW.tries) continue
    const growth = Math.round(cost.nsPerByte / nsPerByteBefore)
    throw new Error(
      `more than linear time: ${Math.round(cost.ms)} ms for ${cost.bytes} bytes, ${growth} times as much for each as before`,
    )
  }
}

async function grow(target: Target, pump: Pump, below: Below): Promise<void> {
  const room = 0.95 * bytesMaxOf(target) - 1_000
  const scale = Math.min(1, room / pump.unitLength / TIMES.at(-1)!)
  let [times, cost] = [0, { nsPerByte: Number.POSITIVE_INFINITY, heapBytes: 0, bytes: 0 }]
  for (const wanted of TIMES) {
    times = Math.ceil(scale * wanted)
    tell({ step: `${times} × ${pump.what}` })
    cost = await linear(target, () => pump.text(times), cost.nsPerByte)
    if (cost === null) return
  }
  if (cost.heapBytes < GREEDY.bytes + GREEDY.perByte * cost.bytes) return

  const textPerByte = Math.min(2, (times * pump.unitLength) / cost.bytes)
  const around = pump.around()
  const level = below(around.length + 1)
  const outer = around[level]
  if (outer === undefined) {
    const most = Math.floor((room * textPerByte) / pump.unitLength)
    tell({ step: `${most} × ${pump.what}` })
    await linear(target, () => pump.text(most), cost.nsPerByte)
  } else {
    const copies = Math.floor((room * textPerByte) / outer.length(times))
    tell({ step: `${copies} × the item ${level + 1} levels around ${times} × ${pump.what}` })
    await measure(target, () => outer.text(times, copies))
  }
}

/** Chance would rarely hit the one character that matters, such as a zero within a number. */
async function slowestCharacter(target: Target, sample: string): Promise<Pump> {
  const pumps = pumpsOfCharacters(sample)
  tell({ step: `${SCREENING.times} × each character` })
  const costs: number[] = []
  for (const pump of pumps)
    costs.push((await measure(target, () => pump.text(SCREENING.times)))?.ms ?? 0)
  return pumps[costs.indexOf(Math.max(...costs))]!
}

async function mutate(target: Target, sample: string, below: Below): Promise<void> {
  const { pack = (bytes) => bytes } = target
  const valid = encoded(target, sample)!
  tell({ step: 'the sample' })
  if (!(await parse(target, pack(valid)))) throw new Error('the sample is refused')
  tell({ step: 'mutations' })
  for (let left = MUTATIONS; left > 0; left -= 1) {
    // Before its encoding, a change keeps the lengths and checksums right.
    const text = mutated(Buffer.from(sample), below).toString()
    const input = left % 2 ? mutated(pack(valid), below) : pack(encoded(target, text) ?? valid)
    await parse(target, input).catch((error) => {
      tell({ step: `the bytes ${JSON.stringify(input.toString('latin1'))}` })
      throw error
    })
  }
}

for (let seed = Number(first); seed <= Number(last); seed += 1) {
  const random = new Random(seed)
  const below: Below = (count) => random.below(count)
  const all = Object.keys(TARGETS)
  const name = all[seed % all.length]!
  if (!names.includes(name)) continue
  const target = TARGETS[name]!
  const sample = pick(target.samples, below)
  current = { seed, target: name, step: '' }
  try {
    await mutate(target, sample, below)
    const pump =
      below(SCREENING.every) === 0 ? await slowestCharacter(target, sample) : pumpOf(sample, below)
    await grow(target, pump, below)
  } catch (error) {
    tell({ fault: String(error.stack).split('\n').slice(0, 3).join('\n') })
    // The next case gets a fresh heap and a fresh peak.
    break
  }
}
process.exit(0)
