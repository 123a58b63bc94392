// A model of the ways in which a program names its files, and a user names them to the command.
// Its oracle looks at the folder, so it also sees a file that the command has never considered.

import fs from 'node:fs'
import { gzipSync } from 'node:zlib'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Family } from '../../../cluster/shipper/files/family.ts'
import { familyOf } from '../../../cluster/shipper/files/names.ts'
import { PatternWatch } from '../../../cluster/shipper/files/pattern-watch.ts'
import { Shipment } from '../../../cluster/shipper/files/shipment.ts'
import { WARNINGS } from '../../../cluster/shipper/files/warnings.ts'
import fc from '../../properties.ts'
import { volume } from '../../volume.ts'
import { breachesOf, linesIn } from './accounts.ts'
import { machine, textOf, waiting } from './shipper.ts'

const day = (n: number): string => `2026-03-${10 + n}`

/** With `log`, the program writes there, and file `n` gets its name afterwards. Otherwise it is written under that name. */
const NAMINGS = {
  dated: { glob: 'app-*.log', nameOf: (n) => `app-${day(n)}.log` },
  undivided: { glob: 'app*.log', nameOf: (n) => (n === 0 ? 'app.log' : `app202603${10 + n}.log`) },
  continued: { glob: '*.log', nameOf: (n) => (n === 0 ? 'app.log' : `app.log.${n}`) },
  counted: { glob: 'app.*.log', nameOf: (n) => `app.${n + 1}.log` },
  numbered: { glob: '*.log', log: 'app.log', nameOf: (n) => `app.log.${n + 1}` },
  infixed: { glob: 'app.lo?', log: 'app.log', nameOf: (n) => `app-${day(n)}.log` },
  joined: { glob: '*.log', log: 'app.log', nameOf: (n) => `app.log202603${10 + n}` },
}

type Act = 'write' | 'beat' | 'roll' | 'overwrite'

interface History {
  readonly naming: keyof typeof NAMINGS
  readonly path: 'folder' | 'glob' | 'file'
  readonly compresses?: boolean
  readonly hasTimes?: boolean
  /** A run without `during` is one with `--once`. */
  readonly runs: readonly { before?: readonly Act[]; during?: readonly Act[] | undefined }[]
}

class Program {
  readonly world = machine()
  readonly overwritten = new Map<string, string[]>()
  readonly #history: History
  #files = 0
  #lines = 0

  constructor(history: History) {
    this.#history = history
    this.write()
  }

  get name(): string {
    const { log, nameOf } = NAMINGS[this.#history.naming]
    return log ?? nameOf(this.#files)
  }

  write(): void {
    this.beat()
    this.#log(`order ${this.#lines}`)
  }

  /** Without times, all these lines are equal. */
  beat(): void {
    this.#log('GET /health 200')
  }

  #log(text: string): void {
    const time = new Date(1.77e12 + 1_000 * this.#lines++).toISOString()
    this.world.writeTo(this.name, this.#history.hasTimes ? `${time} ${text}` : text)
  }

  roll(): void {
    const { at } = this.world
    const full = at(NAMINGS[this.#history.naming].nameOf(this.#files))
    fs.renameSync(at(this.name), full)
    this.#files += 1
    this.beat()
    if (!this.#history.compresses) return
    fs.writeFileSync(`${full}.gz`, gzipSync(fs.readFileSync(full)))
    fs.rmSync(full)
  }

  /** As a job does that fails in the same way again. */
  overwrite(): void {
    const job = this.world.at('job.log')
    this.overwritten.set(job, [...(this.overwritten.get(job) ?? []), ...linesIn(job)])
    fs.writeFileSync(job, textOf(linesIn(job)))
  }
}

async function play(history: History) {
  const program = new Program(history)
  const { world, overwritten } = program
  const path = { folder: '.', glob: NAMINGS[history.naming].glob, file: program.name }[history.path]
  world.writeTo('job.log', 'ERROR connection refused')
  const stepOf = (act: Act) => () => {
    world.tick()
    program[act]()
  }
  const warnings: string[] = []
  for (const { before = [], during } of [{}, ...history.runs]) {
    for (const act of before) stepOf(act)()
    const steps = during && [...during.map(stepOf), ...waiting(7)]
    const options = { paths: [path, 'job.log'], isShip: true, steps, startedMs: world.tick() }
    warnings.push(...(await world.publish(options)).told)
  }
  const stored = world.lines()
  return {
    warnings,
    breaches: breachesOf({ folder: world.at('.'), stored, warnings, overwritten }),
  }
}

const acts = fc.array(fc.constantFrom('write', 'beat', 'roll', 'roll', 'overwrite'), {
  maxLength: 4,
})
const histories = fc.record({
  naming: fc.constantFrom(...Object.keys(NAMINGS)),
  path: fc.constantFrom('folder', 'glob', 'file'),
  compresses: fc.boolean(),
  hasTimes: fc.boolean(),
  runs: fc.array(fc.record({ before: acts, during: fc.option(acts, { nil: undefined }) }), {
    minLength: 1,
    maxLength: 3,
  }),
})

test('each line is stored once, or its file is named', async () => {
  const holds = async (history: History) => void expect((await play(history)).breaches).toEqual([])

  await fc.assert(fc.property(histories, holds), { numRuns: volume(40, 1_000) })
}, 1_200_000)

test('with a folder, lines with times need no warning', async () => {
  const holds = async (history: History) => {
    const { warnings, breaches } = await play({ ...history, path: 'folder', hasTimes: true })

    expect([...warnings.filter((text) => !text.includes('job.log')), ...breaches]).toEqual([])
  }

  await fc.assert(fc.property(histories, holds), { numRuns: volume(15, 500) })
}, 1_200_000)

function withoutWarning(name: keyof typeof WARNINGS): void {
  const { tell } = Family.prototype
  vi.spyOn(Family.prototype, 'tell').mockImplementation(function (file, text) {
    if (text !== WARNINGS[name]) tell.call(this, file, text)
  })
}

/** Changes what a method returns. */
function spoil(object, method: string, change: (result, self) => unknown): void {
  const real = object[method]
  vi.spyOn(object, method).mockImplementation(function (...args) {
    return change(real.apply(this, args), this)
  })
}

const THREE_ROLLS = [{ before: ['roll', 'write', 'roll', 'write', 'roll'] }] as const

const PLANTS: Record<string, [History, () => unknown]> = {
  'a glob does not match the former name of an archive': [
    { naming: 'undivided', path: 'glob', compresses: true, runs: THREE_ROLLS },
    () =>
      spoil(PatternWatch.prototype, 'refresh', (hasSearched, { memory }) => {
        memory.matches = memory.matches.filter(({ path }) => fs.existsSync(path))
        return hasSearched
      }),
  ],
  'a file with an unusual name gets no verdict': [
    { naming: 'joined', path: 'file', compresses: true, runs: THREE_ROLLS },
    () =>
      spoil(Family.prototype, 'namesIn', (names, { registry }) =>
        names.filter((name) => familyOf(name) === registry.family),
      ),
  ],
  'a file that no path matches is dropped before its verdict': [
    { naming: 'dated', path: 'file', runs: THREE_ROLLS },
    () =>
      spoil(Family.prototype, 'list', (files, { matches }) =>
        files.filter(({ name }) => matches.has(name)),
      ),
  ],
  'a new archive counts as an old one': [
    { naming: 'numbered', path: 'file', compresses: true, runs: THREE_ROLLS },
    () => spoil(Family.prototype, 'factsOf', (facts) => ({ ...facts, isOld: true, sinceMs: 0 })),
  ],
  'a doubtful copy is not told': [
    { naming: 'continued', path: 'folder', runs: [{ before: ['roll'] }] },
    () => withoutWarning('maybeCopy'),
  ],
  'a copy that counts as a new file is not told': [
    { naming: 'joined', path: 'folder', compresses: true, runs: [{ before: ['roll'] }] },
    () => withoutWarning('maybeNew'),
  ],
  'a log that was overwritten between two runs is not told': [
    { naming: 'numbered', path: 'folder', runs: [{ before: ['overwrite'] }] },
    () => withoutWarning('rewritten'),
  ],
  'a log that is overwritten while it is open is not told': [
    { naming: 'numbered', path: 'folder', runs: [{ during: ['overwrite'] }] },
    () => vi.spyOn(Shipment.prototype, 'isTouched', 'get').mockReturnValue(false),
  ],
}

test.each(Object.entries(PLANTS))(
  'the model finds the planted bug that %s',
  async (_, [history, plant]) => {
    expect((await play(history)).breaches).toEqual([])
    onTestFinished(() => void vi.restoreAllMocks())

    plant()

    expect((await play(history)).breaches).not.toEqual([])
  },
)
