// `sekali bench`: measures how fast a new cluster is, and how much processor time, memory and disk
// it needs. It also checks that every acknowledged event is stored. If one is not, the exit code is
// 1.
//
// This file reads the command line and shows the results. The runs themselves are in verify/bench/run.ts.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { Guard } from '../local/guard.ts'
import { refuseBusyPorts } from '../local/ports.ts'
import { lacksDelays, probedText, runDelayed } from '../verify/bench/delays/delays.ts'
import { benchOptions } from '../verify/bench/options.ts'
import { reportLines, runLine } from '../verify/bench/report.ts'
import type { Run } from '../verify/bench/results.ts'
import { runBench } from '../verify/bench/run.ts'
import { runCommand, type ValuesOf } from './common/args.ts'
import { commandFile } from './common/command-file.ts'
import { Screen } from './common/screen.ts'
import { listenForStop } from './common/signals.ts'

const INTERRUPTED = 130

await runCommand('bench', main)
process.exit()

async function main(values: ValuesOf<'bench'>): Promise<number> {
  const options = benchOptions(values)
  if (lacksDelays(options.delays)) {
    const { execPath, execArgv, argv } = process
    return runDelayed(options.delays, [
      execPath,
      '--enable-source-maps',
      ...execArgv,
      commandFile('bench'),
      ...argv.slice(2),
    ])
  }
  await refuseBusyPorts(3, options.basePort)
  const directory = values.data ?? mkdtempSync(path.join(tmpdir(), 'sekali-bench-'))
  mkdirSync(directory, { recursive: true })
  void listenForStop(() => {}).asked.then(() => process.exit(INTERRUPTED))
  let keep = values.data !== undefined
  const guard = new Guard(keep ? '' : directory)
  process.once('exit', () => {
    if (keep) guard.close()
    // A node that was killed just now may still write a file here. Then deleting is tried again.
    else rmSync(directory, { recursive: true, force: true, maxRetries: 5, retryDelay: 100 })
  })

  const screen = new Screen(process.stdout)
  let told = { text: 'starting', atMs: performance.now() }
  const tell = (text: string): void => {
    told = { text, atMs: performance.now() }
  }
  const drawing = setInterval(() => {
    const forSeconds = Math.round((performance.now() - told.atMs) / 1_000)
    if (screen.redraws) screen.draw(`${told.text} (${forSeconds} s)\n`)
  }, 1_000)
  const ended = (run: Run): void => {
    screen.clear()
    screen.print(runLine(run))
  }
  const report = await runBench(options, directory, tell, ended).catch((error) => {
    keep = true // the message says where the logs of the nodes are
    throw error
  })
  clearInterval(drawing)
  screen.clear()
  screen.print(
    ...['', probedText(report.probed), '', ...reportLines(report)].join('\n').split('\n'),
  )
  if (values.json !== undefined) {
    writeFileSync(values.json, `${JSON.stringify(report, null, 1)}\n`)
    screen.print(`written to ${values.json}`)
  }
  if (!report.ok) {
    keep = true
    screen.print(`data and logs are kept in ${directory}`)
  }
  return report.ok ? 0 : 1
}
