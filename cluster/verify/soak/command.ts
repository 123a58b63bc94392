// `sekali chaos --scenario soak`: starts a secured cluster, runs the soak on it, and writes the report.

import { existsSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { CommandError, type ValuesOf } from '../../commands/common/args.ts'
import { listenForStop } from '../../commands/common/signals.ts'
import { outliveTerminal, print } from '../../commands/common/terminal.ts'
import { refuseBusyPorts } from '../../local/ports.ts'
import { ProcessEngine } from '../chaos/process-engine.ts'
import type { SoakOptions } from './context.ts'
import { issueCredentials, needOpenssl } from './credentials.ts'
import { soakLines, soakPage } from './report.ts'
import { runSoak } from './run.ts'

const NODES = 3
const INTERRUPTED = 130
/** About a quarter of an hour. */
const SCRUB_DAYS = '0.01'

export async function soakCommand(
  { data, html = 'soak.html', report: json }: ValuesOf<'chaos'>,
  basePort: number,
  options: SoakOptions,
  failure: AbortSignal,
): Promise<number> {
  if (process.platform !== 'linux') throw new CommandError('a soak reads /proc, so it needs Linux')
  if (data !== undefined) refuseUsed(data)
  await refuseBusyPorts(NODES, basePort)
  needOpenssl()
  markUnfinished(html, '<!doctype html><title>soak</title>This soak still runs, or was aborted.\n')
  if (json !== undefined) markUnfinished(json, 'null\n')
  outliveTerminal()
  const directory = data ?? mkdtempSync(path.join(tmpdir(), 'sekali-soak-'))
  const sayKept = () => print(`data and logs are kept in ${directory}`)
  const abort = (): never => {
    sayKept()
    process.exit(INTERRUPTED)
  }
  // Node.js forgets that nohup has told it to ignore SIGHUP.
  const stop = listenForStop(abort, { ignoresHangUp: !process.stdout.isTTY, signal: failure })
  const engine = await ProcessEngine.open({
    ...{ directory: path.join(directory, 'cluster'), count: NODES, basePort, links: true },
    env: { ...issueCredentials(path.join(directory, 'credentials')), SCRUB_DAYS },
  })
  let isClean = false
  try {
    print(`seed ${options.seed}; starting ${NODES} nodes in ${directory} …`)
    await engine.startAll()
    const report = await runSoak({ engine, directory, stopAsked: stop.asked, show: print }, options)
    failure.throwIfAborted()
    print(...soakLines(report))
    writeFileSync(html, soakPage(report))
    if (json !== undefined) writeFileSync(json, `${JSON.stringify(report)}\n`)
    print(`written: ${path.resolve(html)}`)
    isClean = report.findings.length === 0
    return isClean ? 0 : 1
  } finally {
    await engine.close(true)
    if (isClean && data === undefined) rmSync(directory, { recursive: true })
    else sayKept()
  }
}

function refuseUsed(data: string): void {
  if (!existsSync(data)) return
  if (!statSync(data).isDirectory()) throw new CommandError(`${data} is not a directory`)
  if (readdirSync(data).length > 0)
    throw new CommandError(`${data} is not empty. A soak erases events, so it needs a new cluster`)
}

/** An older result must not pass for this one. And a file that cannot be written fails now, not after hours. */
function markUnfinished(file: string, text: string): void {
  try {
    writeFileSync(file, text)
  } catch (error) {
    throw new CommandError(`cannot write ${file}: ${(error as Error).message}`)
  }
}
