// Starts a node on each state, and prints what it does. Each start is also cut
// short at each crash point, and has each of its steps fail. Then the node starts again.
//
//   node tests/node/data-dir/run-starts.ts [PATTERN OF STATES]

import { build, copyOf, dropDirectories, entriesIn, filesIn, writeSamples } from './directories.ts'
import { nodeOf } from './node.ts'
import { EVENTS_OF_BACKUP, STATES } from './states.ts'
import { watching } from './steps.ts'

const DELETES_LAST_COPY = 'deletes a last copy'

const [pattern = ''] = process.argv.slice(2)
const startNode = await nodeOf()
const counts = { states: 0, crashPoints: 0, failedSteps: 0 }
const shapeOf = (directory: string) => String(entriesIn(directory).map(({ shape }) => shape))
const said = ({ events, exit }) => (exit ? `exits with ${exit}` : `serves ${events}`)

/** Each process gets a copy, because a failed start leaves its files open. */
async function start(built, from: string, { failsAt = 0, onCrashPoint = (_) => {} } = {}) {
  let steps = 0
  let outcome = { dataDir: from, damage: undefined }
  do {
    const dataDir = copyOf(outcome.dataDir)
    watching.by = {
      dataDir,
      get hasFailed() {
        return failsAt > 0 && steps >= failsAt
      },
      beforeStep() {
        if (++steps === failsAt) throw Object.assign(new Error('no space'), { code: 'ENOSPC' })
      },
      atCrashPoint: () => onCrashPoint(dataDir),
    }
    outcome = { dataDir, ...(await startNode(dataDir, built.envFor(dataDir), outcome)) }
    watching.by = null
  } while (outcome.damage !== undefined)
  return { ...outcome, steps }
}

function brokenInvariants(built, { dataDir, events }): string[] {
  const { copies, foreign } = built
  const env = built.envFor(dataDir)
  const broken = []
  const filesOf = (directory: string, name: string) =>
    JSON.stringify(
      Object.entries(filesIn(directory)).filter(([file]) => file.split('/')[0] === name),
    )
  for (const name of foreign)
    if (filesOf(dataDir, name) !== filesOf(built.dataDir, name)) broken.push(`changes ${name}`)

  const left = entriesIn(dataDir).map(({ was }) => was)
  const hasReplacement = events === built.events && !env.RESCUE
  if (!hasReplacement && copies.some((name) => !left.includes(name))) broken.push(DELETES_LAST_COPY)

  const isAskedFor = env.RESTORE_FROM && events === EVENTS_OF_BACKUP
  if (copies.length > 0 && events < built.events && !isAskedFor)
    broken.push('starts empty beside data')
  return broken
}

async function rowOf(state: string): Promise<string> {
  const built = build(state)
  const interrupted = new Map([[shapeOf(built.dataDir), null]])
  const keep = (directory: string) => {
    const shape = shapeOf(directory)
    if (!interrupted.has(shape)) interrupted.set(shape, copyOf(directory))
  }
  // The directories of releases are large, and take no steps that the small ones do not take.
  const plain = await start(built, built.dataDir, built.isRelease ? {} : { onCrashPoint: keep })
  const broken = brokenInvariants(built, plain)
  counts.states += 1
  counts.crashPoints += interrupted.size - 1
  const steps = built.isRelease ? 0 : plain.steps
  counts.failedSteps += steps
  for (let failsAt = 1; failsAt <= steps; failsAt += 1) {
    const failed = await start(built, built.dataDir, { failsAt })
    // A step in the background may end a node with a complete store before it serves. So only the next
    // start shows whether a deleted copy was the last.
    const isProven = (fault: string) => !failed.exit || fault !== DELETES_LAST_COPY
    broken.push(...brokenInvariants(built, failed).filter(isProven))
    keep(failed.dataDir)
  }
  for (const directory of [...interrupted.values()].slice(1)) {
    const again = await start(built, directory)
    broken.push(...brokenInvariants(built, again))
    if (said(again) !== said(plain)) broken.push(`${said(again)} after an interruption`)
  }
  const before = filesIn(built.dataDir)
  const leaves = entriesIn(plain.dataDir)
    .filter(({ name }) => name !== '.notes')
    .map(({ name, was }) => {
      if (was !== undefined) return was === name ? name : `${name}←${was}`
      return name in before && !(`${name}/was` in before) ? name : `${name}*`
    })
  const code = (text: string) => text || 'nothing'
  const cells = [code(state), said(plain), code(leaves.join(' ')), ...new Set(broken)]
  return cells.join(' | ')
}

await writeSamples(startNode)
for (const state of STATES.filter((one) => new RegExp(pattern).test(one))) {
  dropDirectories()
  console.log(await rowOf(state))
}
console.error(
  `${counts.states} states, with ${counts.crashPoints} crash points and ${counts.failedSteps} failed steps.`,
)
process.exit(0)
