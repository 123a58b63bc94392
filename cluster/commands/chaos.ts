// `sekali chaos`: breaks a cluster while clients publish and read. At the end it checks that
// nothing was lost or stored twice, and that all nodes store the same. Exit 1 if anything is wrong.
//
// This file reads the command line and shows the run. The run itself is in verify/chaos/run.ts.
//
// Some of the duplicates are conflicts. Workers consume half of the events and store one result for each; some
// stall and ack too late.

import { randomInt } from 'node:crypto'
import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { Engine, FAULTS, urlsById } from '../local/engine.ts'
import { basePortOf, NODES_MAX, refuseBusyPorts } from '../local/ports.ts'
import { ComposeEngine } from '../verify/chaos/compose-engine.ts'
import { inHarness } from '../verify/chaos/harness-error.ts'
import { htmlReport } from '../verify/chaos/html.ts'
import { ProcessEngine } from '../verify/chaos/process-engine.ts'
import { faultsFound, type Report, type RunOptions, reportLines } from '../verify/chaos/report.ts'
import { runChaos } from '../verify/chaos/run.ts'
import { faultsOf, SCENARIOS, type Scenario } from '../verify/chaos/scenarios.ts'
import { liveBlock, liveLine } from '../verify/chaos/view.ts'
import { LedgerFile } from '../verify/ledger/ledger-file.ts'
import { soakCommand } from '../verify/soak/command.ts'
import {
  decimalNumber,
  nodeUrls,
  runCommand,
  UsageError,
  type ValuesOf,
  wholeNumber,
} from './common/args.ts'
import { Screen } from './common/screen.ts'
import { listenForStop } from './common/signals.ts'

const TERMINAL_REFRESH_MS = 250
const LINE_EVERY_MS = 3_000
const INTERRUPTED = 130
const BASE_PORT = '8101'
/** Events per second. */
const RATE = { usual: '600', max: 1e6 }
const SOAK_RATE = { usual: '300', max: 10_000 }

type Options = ValuesOf<'chaos'>

await runCommand('chaos', (values) => inHarness((failure) => main(values, failure)))
// After a fault, a connection may still be open. The command must not wait for it.
process.exit()

async function main(values: Options, failure: AbortSignal): Promise<number> {
  refuseMixture(values)
  const seed =
    values.seed === undefined
      ? randomInt(2 ** 31)
      : wholeNumber('--seed', values.seed, { min: 0, max: Number.MAX_SAFE_INTEGER })
  const harmless = values.attach !== undefined && values.engine === undefined
  const scenario = harmless ? null : scenarioOf(values.scenario ?? 'mixed')
  const limits = limitsOf(values)
  const { usual, max } = scenario === 'soak' ? SOAK_RATE : RATE
  const rate = decimalNumber('--rate', values.rate ?? usual, { min: 1, max })
  const duplicateShare = decimalNumber('--duplicate', values.duplicate ?? '0.3', { min: 0, max: 1 })
  if (scenario === 'soak') {
    const options = { seed, rate, duplicateShare, durationMs: limits.durationMs! }
    return soakCommand(values, basePortOf(values['base-port'] ?? BASE_PORT), options, failure)
  }
  const engine = await engineOf(values, scenario)
  const ledgerFile = values.ledger === undefined ? null : new LedgerFile(values.ledger)

  const stop = listenForStop(() => process.exit(INTERRUPTED), { signal: failure })
  const screen = new Screen(process.stdout)
  let report: Report | null = null
  try {
    screen.print(`seed ${seed}; starting ${engine.ids.length} nodes (${engine.name}) …`)
    await engine.startAll()
    const exclusive = values.attach === undefined
    report = await runChaos(
      {
        engine,
        stop,
        failure,
        ledgerFile,
        showEveryMs: screen.redraws ? TERMINAL_REFRESH_MS : LINE_EVERY_MS,
        show: (moment) => {
          if (screen.redraws) screen.draw(liveBlock(moment))
          else screen.print(stripVTControlCharacters(liveLine(moment)))
        },
      },
      { scenario, seed, ...limits, rate, duplicateShare, exclusive },
    )
    screen.clear()
    screen.print(...reportLines(report))
    for (const file of writeReport(report, values)) screen.print(`written: ${path.resolve(file)}`)
    return faultsFound(report).length === 0 ? 0 : 1
  } finally {
    const keep = values.data !== undefined || report === null || faultsFound(report).length > 0
    const kept = await engine.close(keep)
    if (kept !== null) screen.print(`data and logs are kept in ${kept}`)
    ledgerFile?.close()
    stop.release()
  }
}

/** If an option would have no effect, it is refused and not ignored. */
function refuseMixture(values: Options): void {
  const { attach, engine } = values
  const without = (names: readonly (keyof Options)[], because: string): void => {
    const name = names.find((given) => values[given] !== undefined)
    if (name !== undefined) throw new UsageError(`--${name} has no effect with ${because}`)
  }
  if (engine !== undefined && engine !== 'process' && engine !== 'compose') {
    throw new UsageError(`--engine must be process or compose, not ${JSON.stringify(engine)}`)
  }
  if (values.scenario === 'soak')
    without(['attach', 'engine', 'nodes', 'cycles', 'ledger'], '--scenario soak')
  if (attach !== undefined) {
    without(['nodes', 'base-port', 'data'], '--attach')
    if (engine !== 'compose') without(['scenario', 'cycles', 'engine'], '--attach')
  } else if (engine === 'compose') {
    without(['nodes', 'base-port', 'data'], '--engine compose')
  }
}

function scenarioOf(text: string): Scenario {
  const found = SCENARIOS.find((name) => name === text)
  if (found !== undefined) return found
  throw new UsageError(`--scenario must be one of ${SCENARIOS.join(', ')}`)
}

function limitsOf(values: Options): Pick<RunOptions, 'durationMs' | 'cycles'> {
  const cycles =
    values.cycles === undefined
      ? null
      : wholeNumber('--cycles', values.cycles, { min: 1, max: 1_000_000 })
  const seconds = values.seconds ?? (cycles === null ? '60' : undefined)
  const durationMs =
    seconds === undefined
      ? null
      : 1_000 * decimalNumber('--seconds', seconds, { min: 1, max: 1_000_000 })
  return { durationMs, cycles }
}

async function engineOf(values: Options, scenario: Scenario | null): Promise<Engine> {
  const urls = values.attach === undefined ? null : nodeUrls('--attach', values.attach)
  if (scenario === null) return new Engine(await urlsById(urls!))
  if (values.engine === 'compose') return ComposeEngine.open(urls)
  const basePort = basePortOf(values['base-port'] ?? BASE_PORT)
  const count = wholeNumber('--nodes', values.nodes ?? '3', { min: 3, max: NODES_MAX })
  await refuseBusyPorts(count, basePort)
  const temporary =
    values.data === undefined ? mkdtempSync(path.join(tmpdir(), 'sekali-chaos-')) : undefined
  return ProcessEngine.open({
    directory: values.data ?? temporary!,
    temporary,
    count,
    basePort,
    links: faultsOf(scenario).some((fault) => FAULTS[fault] === 'links'),
  })
}

/** Returns the files that it has written. */
function writeReport(report: Report, { report: data, html }: Options): string[] {
  if (data !== undefined) writeFileSync(data, `${JSON.stringify(report)}\n`)
  if (html !== undefined) writeFileSync(html, htmlReport(report))
  return [data, html].filter((file) => file !== undefined)
}
