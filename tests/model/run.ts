// `npm run model`: runs many histories, and reports the first failure of each check.

import { randomInt } from 'node:crypto'
import { existsSync, globSync } from 'node:fs'
import path from 'node:path'
import { parseArgs } from 'node:util'
import { bundled, ROOT } from './checkout.ts'
import { KINDS, reportOf, runHistory } from './history.ts'
import { SPLIT_STEPS } from './steps/hooks.ts'
import { JOB_STEPS } from './steps/jobs.ts'
import { SHIPPER_STEPS } from './steps/logs.ts'
import { MEMBER_STEPS } from './steps/members.ts'
import { QUERY_STEPS } from './steps/queries.ts'
import { SEARCH_STEPS } from './steps/search.ts'
import { closeShells } from './world.ts'

const USAGE = `Usage: npm run model -- [options]
  --histories N       how many (20)
  --seed S            of the first history, any integer; the next has S + 1 (random)
  --checkout DIR      the sekali to test, with its packages installed (this one)
  --with A,B          kinds of steps that every history has
  --without A,B       kinds of steps to skip, such as those that an older release lacks
  --jobs N            histories at the same time (2)
  --patience SECONDS  for something that must happen (60)
  --shrink SECONDS    for shrinking the first failure of each check (120)
  --keep              keep the folders and logs of failed histories
  --verbose           print the steps of every history
`

const { values } = parseArgs({
  options: {
    histories: { type: 'string', default: '20' },
    seed: { type: 'string', default: String(randomInt(2 ** 47)) },
    checkout: { type: 'string' },
    with: { type: 'string' },
    without: { type: 'string' },
    jobs: { type: 'string', default: '2' },
    patience: { type: 'string', default: '60' },
    shrink: { type: 'string', default: '120' },
    keep: { type: 'boolean', default: false },
    verbose: { type: 'boolean' },
    help: { type: 'boolean' },
  },
  // So that `--seed -5` is a value.
  args: process.argv.slice(2).join('\0').replace('--seed\0', '--seed=').split('\0').filter(Boolean),
})
const [histories, jobs, patience, shrink] = [
  values.histories,
  values.jobs,
  values.patience,
  values.shrink,
].map(Number) as [number, number, number, number]
if (
  values.help ||
  !(histories >= 1 && jobs >= 1 && patience > 0 && shrink >= 0) ||
  !/^(-?\d+|0x[\da-f]+)$/i.test(values.seed)
) {
  console.log(USAGE)
  process.exit(values.help ? 0 : 2)
}

function refuse(sentence: string): never {
  console.error(sentence)
  process.exit(2)
}

const first = BigInt(values.seed)
const root = path.resolve(process.env.INIT_CWD ?? '.', values.checkout ?? ROOT)
const without = values.without?.split(',') ?? []
const added = values.with?.split(',') ?? []
const unknown = [...added, ...without].find((name) => !Object.hasOwn(KINDS, name))
if (unknown !== undefined)
  refuse(`the kind "${unknown}" is none of ${Object.keys(KINDS).join(', ')}`)
if (!existsSync(path.join(root, 'node_modules', 'level')))
  refuse(`--checkout: ${root} is no clone with installed packages`)
if (globSync('client/contract/**/search.ts', { cwd: root }).length === 0)
  without.push(...Object.keys(SEARCH_STEPS))
if (globSync('node/**/members/routes.ts', { cwd: root }).length === 0)
  without.push(...Object.keys(MEMBER_STEPS))
if (globSync('node/**/ingest', { cwd: root }).length === 0)
  without.push(...Object.keys(SHIPPER_STEPS))
if (globSync('client/contract/**/query.mjs', { cwd: root }).length === 0)
  without.push(...Object.keys(QUERY_STEPS))
if (!existsSync(path.join(root, 'client/sdk/queue'))) without.push(...Object.keys(JOB_STEPS))
if (!existsSync(path.join(root, 'node/capabilities/hooks/split.ts')))
  without.push(...Object.keys(SPLIT_STEPS))
if (!existsSync(path.join(root, 'node/front/ingest/key-rules.ts'))) without.push('resend', 'widen')
const setting = {
  checkout: await bundled(root),
  patienceMs: 1_000 * patience,
  keeps: values.keep,
  with: added,
  without,
}
const sameOptions = [
  values.checkout ? ` --checkout ${root}` : '',
  values.with ? ` --with ${values.with}` : '',
  values.without ? ` --without ${values.without}` : '',
].join('')
/** The seeds that have failed, by check. */
const failures = new Map<string, bigint[]>()
let begun = 0
let steps = 0

async function runMore(): Promise<void> {
  while (begun < histories) {
    const seed = first + BigInt(begun++)
    const label = `history ${begun}, seed ${seed}`
    if (begun % 50 === 0) console.log(`${label} begins after ${Math.round(process.uptime())} s`)
    const outcome = await runHistory(seed, setting)
    steps += outcome.steps.length
    const { violation } = outcome
    if (violation === null) {
      if (values.verbose) console.log(`${label}: ${reportOf(outcome)}`)
      continue
    }
    const earlier = failures.get(violation.check) ?? []
    failures.set(violation.check, [...earlier, seed])
    console.log(
      `${label}: ${earlier.length === 0 || values.verbose ? reportOf(outcome) : violation.message}`,
    )
    console.log(`  replay: npm run model -- --histories 1 --seed ${seed}${sameOptions}`)
    if (earlier.length > 0 || shrink === 0) continue
    const shrunk = await runHistory(seed, setting, 1_000 * shrink)
    console.log(
      `${label}, ${shrunk.violation ? `shrunk: ${reportOf(shrunk)}` : 'passes when replayed: it depends on timing'}`,
    )
  }
}

console.log(`${histories} histories from seed ${first}`)
await Promise.all(Array.from({ length: jobs }, runMore))
closeShells()
for (const [check, seeds] of failures) console.log(`FAILED ${check}: seeds ${seeds.join(', ')}`)
const clean = histories - [...failures.values()].flat().length
console.log(
  `${clean} of ${histories} histories are clean: ${steps} steps in ${Math.round(process.uptime())} s`,
)
process.exitCode = failures.size > 0 ? 1 : 0
