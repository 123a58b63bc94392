// A model of a machine with several logs, and of its cluster. It checks the promise of docs/guides/logs.md.
// rotations.slow.test.ts looks closer at one log, with half-written lines and copies, and every-file.slow.test.ts at the names of files.

import fs from 'node:fs'
import path from 'node:path'
import { gzipSync } from 'node:zlib'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Family } from '../../../cluster/shipper/files/family.ts'
import { Listing } from '../../../cluster/shipper/files/listing.ts'
import { Losses } from '../../../cluster/shipper/files/losses.ts'
import { Destination } from '../../../cluster/shipper/lines/destination.ts'
import { directoryOfFile } from '../../fixture.ts'
import fc from '../../properties.ts'
import { codeOf } from '../../released/releases.ts'
import { volume } from '../../volume.ts'
import { linesIn } from './accounts.ts'
import { kill, machine, textOf, waiting } from './shipper.ts'

const released = await import(
  path.join(codeOf('36fe3db', directoryOfFile()), 'tests/cluster/shipper/shipper.ts')
)

const LOGS = ['app.log', 'job.log', 'web/app.log', 'secret.log']
const EXCLUDED = 'secret.log'
const ACTS = [
  'write',
  'write',
  'create',
  'create',
  'copytruncate',
  'move',
  'edit',
  'trim',
  'rewrite',
  'restore',
] as const

type Act = readonly [name: (typeof ACTS)[number], log: string, flag?: boolean]

interface Run {
  readonly first?: 'expire' | 'loseState' | undefined
  readonly before?: readonly Act[]
  /** Without them, it is a run with `--once`. */
  readonly during?: readonly Act[] | undefined
  readonly isKilled?: boolean
}

interface History {
  readonly runs: readonly Run[]
  readonly namesFolder?: boolean
  /** With release 0.6. */
  readonly beginsReleased?: boolean
  readonly follows?: readonly [first: boolean, last: boolean]
}

class Model {
  readonly world = machine()
  /** The log of each line. No two lines are equal. */
  readonly written = new Map<string, string>()
  readonly expired: string[] = []
  readonly told: string[] = []
  /** Lines that a file has kept in an edit. */
  readonly edited = new Set<string>()
  /** Lines that were written before the state was lost. */
  readonly orphaned = new Set<string>()
  /** Lines that no checkpoint need cover, so only their ids protect them. */
  readonly uncovered = new Set<string>()
  /** Lines of a single run of release 0.6, which saved no checkpoint. */
  readonly unrecorded = new Set<string>()
  /** Unsent lines that were destroyed in a file which the command knew. */
  readonly destroyed = new Set<string>()
  /** Lines that a restore has lost, and those of them that retention would have taken since. */
  readonly undone: string[] = []
  readonly outdated = new Set<string>()
  readonly #namesFolder: boolean

  constructor(namesFolder: boolean) {
    this.#namesFolder = namesFolder
    fs.mkdirSync(this.world.at('web/old'), { recursive: true })
    fs.mkdirSync(this.world.at('old'))
    for (const log of LOGS) this.write(log)
  }

  get options() {
    const paths = this.#namesFolder ? ['.'] : LOGS
    return { paths, isShip: true, exclude: [EXCLUDED], startedMs: this.world.tick() }
  }

  markAll(lines: Set<string>): void {
    for (const line of this.written.keys()) lines.add(line)
  }

  write(log: string): void {
    for (let count = 0; count < 3; count++) {
      const line = `${new Date(1.77e12 + 1_000 * this.written.size).toISOString()} INFO ${log}`
      this.written.set(line, log)
      this.world.writeTo(log, line)
    }
  }

  create(
    log: string,
    compresses = false,
    rotate: (from: string, to: string) => void = fs.renameSync,
  ): void {
    const file = this.world.at(log)
    const rotated = `${file}.${this.written.size}`
    rotate(file, rotated)
    fs.writeFileSync(file, '')
    this.write(log)
    if (!compresses) return
    fs.writeFileSync(`${rotated}.gz`, gzipSync(fs.readFileSync(rotated)))
    fs.rmSync(rotated)
  }

  copytruncate(log: string, compresses = false): void {
    this.create(log, compresses, fs.copyFileSync)
  }

  move(log: string): void {
    for (const file of this.#namesFolder ? fs.globSync(this.world.at(`${log}.*`)) : [])
      fs.renameSync(file, path.join(file, '../old', path.basename(file)))
  }

  edit(log: string, isInPlace = false, keep = (lines: string[]) => lines.toSpliced(1, 1)): void {
    const file = this.world.at(log)
    const [before, stored] = [linesIn(file), this.world.lines()]
    const kept = keep(before)
    const isKnown = stored.includes(before[0]) && !this.edited.has(before[0]!)
    for (const line of before) {
      if (kept.includes(line)) this.edited.add(line)
      else if (isKnown && !stored.includes(line)) this.destroyed.add(line)
    }
    fs.writeFileSync(isInPlace ? file : `${file}~`, textOf(kept))
    if (!isInPlace) fs.renameSync(`${file}~`, file)
    this.write(log)
  }

  trim(log: string, isInPlace = false): void {
    this.edit(log, isInPlace, (lines) => lines.slice(-1))
  }

  rewrite(log: string, isInPlace = false): void {
    this.edit(log, isInPlace, () => [])
  }

  restore(): void {
    const { cluster, lines } = this.world
    const before = lines()
    cluster.restore(Math.max(cluster.forgottenTo, cluster.lastPosition - 5))
    this.undone.push(...before.slice(lines().length))
    this.markAll(this.uncovered)
  }

  expire(): void {
    this.expired.push(...this.world.lines())
    this.world.cluster.expire()
    for (const line of this.undone) this.outdated.add(line)
  }

  loseState(): void {
    fs.rmSync(this.world.state, { recursive: true })
    // Only the state knows the id of a file that has begun anew with an old first line.
    for (const lines of fs.globSync(this.world.at('**/*.log*')).map(linesIn))
      if (this.edited.has(lines[0]!)) for (const line of lines) this.edited.add(line)
    this.markAll(this.orphaned)
    this.markAll(this.uncovered)
  }

  async run({ first, before = [], during, isKilled }: Run): Promise<void> {
    const stepOf =
      ([name, log, flag]: Act) =>
      () =>
        this[name](log, flag)
    const { cluster } = this.world
    for (const act of before) stepOf(act)()
    if (first) this[first]()
    const { history } = cluster
    const steps = during && [...during.map(stepOf), ...(isKilled ? [kill] : waiting(7))]
    const { told, failures } = await this.world.publish({ ...this.options, steps })
    expect(failures).toEqual([])
    this.told.push(...told)
    if ((during && isKilled) || cluster.history !== history) this.markAll(this.uncovered)
  }

  async runRelease(follows: boolean): Promise<void> {
    const { options, world } = this
    const old = new released.MapCluster()
    await released.ship(old, options.paths.map(world.at), {
      ...options,
      steps: follows ? [] : undefined,
    })
    for (const event of old.stored.values())
      await world.cluster.publish({ ...event, payload: JSON.parse(event.payload.json) })
    if (!follows) this.markAll(this.unrecorded)
  }

  /** What contradicts the promise. */
  breaches(): string[] {
    const { at, lines } = this.world
    const present = new Set(fs.globSync(at('**/*.log*')).flatMap(linesIn))
    const copies = Map.groupBy([...lines(), ...this.expired], String)
    return [...this.written].flatMap(([line, log]) => {
      const count = copies.get(line)?.length ?? 0
      const notes = this.told
        .filter((note) => note.replace('/old/', '/').startsWith(at(log)))
        .join()
      if (log === EXCLUDED) return count === 0 ? [] : `excluded: ${line}`
      if (count === 0) return this.#mayLack(line, notes, present.has(line)) ? [] : `lost: ${line}`
      return count === 1 || this.#mayDouble(line, notes) ? [] : `doubled: ${line}`
    })
  }

  #mayLack(line: string, notes: string, isInFile: boolean): boolean {
    if (this.outdated.has(line)) return true
    const isOrphaned = this.orphaned.has(line)
    if (isInFile && /was sent before|probably expired/.test(notes)) return true
    if (isInFile) return isOrphaned && this.told.join().includes('before the first start')
    return isOrphaned || !this.destroyed.has(line) || /may be missing|was edited/.test(notes)
  }

  #mayDouble(line: string, notes: string): boolean {
    if (this.uncovered.has(line) && this.expired.includes(line)) return true
    if (this.unrecorded.has(line) && notes.includes('saved no checkpoint')) return true
    // Without its state, the command cannot see an edit.
    if (this.edited.has(line)) return this.orphaned.has(line) || notes.includes('was edited')
    return this.orphaned.has(line) && notes.includes('state directory')
  }
}

async function breachesOf(history: History): Promise<string[]> {
  const { runs, namesFolder = false, beginsReleased, follows = [false, false] } = history
  const model = new Model(namesFolder)
  const [first, last] = follows.map((one) => ({ during: one ? [] : undefined }))
  await (beginsReleased ? model.runRelease(follows[0]) : model.run(first!))
  for (const run of [...runs, last!]) await model.run(run)
  return model.breaches()
}

const acts = fc.array(
  fc.tuple(fc.constantFrom(...ACTS), fc.constantFrom('app.log', 'app.log', ...LOGS), fc.boolean()),
  { maxLength: 4 },
)
const run = fc.record({
  first: fc.constantFrom(undefined, undefined, undefined, 'expire', 'loseState'),
  before: acts,
  during: fc.option(acts, { nil: undefined, freq: 2 }),
  isKilled: fc.boolean(),
})
const histories = fc.record({
  runs: fc.array(run, { minLength: 1, maxLength: 4 }),
  namesFolder: fc.boolean(),
  beginsReleased: fc.boolean(),
  follows: fc.tuple(fc.boolean(), fc.boolean()),
})

test('no line is lost in silence, and one is doubled only where the promise ends', async () => {
  const holds = async (history: History) => void expect(await breachesOf(history)).toEqual([])

  await fc.assert(fc.property(histories, holds), { numRuns: volume(15, 1_000) })
}, 1_200_000)

const ofApp = (...names: Act[0][]): Act[] => names.map((name) => [name, 'app.log', true])

const PLANTS: Record<string, [History, () => unknown]> = {
  'a single run reads only the files that it names': [
    { runs: [{ before: ofApp('write', 'create') }] },
    () => vi.spyOn(Listing.prototype, 'namesOf').mockReturnValue([]),
  ],
  'an expired id counts as lost': [
    { runs: [{ first: 'expire', during: [] }] },
    () => vi.spyOn(Destination.prototype, 'forgottenTo').mockResolvedValue(0),
  ],
  'a lost id counts as expired': [
    { runs: [{ before: ofApp('restore') }] },
    () => vi.spyOn(Destination.prototype, 'forgottenTo').mockResolvedValue(1e9),
  ],
  'a checkpoint spans a restore': [
    { runs: [{ during: ofApp('write', 'restore', 'write') }], follows: [true, true] },
    () => vi.spyOn(Destination.prototype, 'history', 'get').mockReturnValue('first'),
  ],
  'an edit is not told': [
    { runs: [{ before: ofApp('trim') }] },
    () => vi.spyOn(Family.prototype, 'tell').mockReturnValue(),
  ],
  'a file that is gone is not told': [
    { runs: [{ before: ofApp('write', 'rewrite') }] },
    () => vi.spyOn(Losses.prototype, 'giveUp').mockReturnValue(),
  ],
  'a lost state is not told': [
    { runs: [{ before: ofApp('create'), first: 'loseState' }], namesFolder: true },
    () => vi.spyOn(Destination.prototype, 'hadEvents').mockResolvedValue(false),
  ],
}

test.each(Object.entries(PLANTS))(
  'the model finds the planted bug that %s',
  async (_, [history, plant]) => {
    expect(await breachesOf(history)).toEqual([])
    onTestFinished(() => void vi.restoreAllMocks())

    plant()

    expect(await breachesOf(history)).not.toEqual([])
  },
)
