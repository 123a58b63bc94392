// Gives all nodes of a benchmark a slower disk and a slower network (delay.c), and measures what they get.

import { execFile, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { CommandError } from '../../../commands/common/args.ts'
import { listenForStop } from '../../../commands/common/signals.ts'
import { echoServer, roundTripMs } from './probe.mjs'

export interface Delays {
  readonly syncMs: number
  /** In each direction. */
  readonly linkMs: number
}

/** Medians of plain loops. Only the last one ran in this process, and the others in a child, as nodes do. */
export interface Probed {
  readonly fsyncMs: number
  readonly fdatasyncMs: number
  readonly dsyncWriteMs: number
  readonly peerRoundTripMs: number
  readonly clientRoundTripMs: number
}

const MARK = 'BENCH_IS_DELAYED'
const beside = (name: string): string => fileURLToPath(new URL(name, import.meta.url))

export const lacksDelays = ({ syncMs, linkMs }: Delays): boolean =>
  syncMs + linkMs > 0 && process.env[MARK] === undefined

/** Runs this command again with the delays. Resolves with its exit code. */
export async function runDelayed({ syncMs, linkMs }: Delays, command: string[]): Promise<number> {
  const directory = mkdtempSync(path.join(tmpdir(), 'sekali-delay-'))
  try {
    const program = compile(directory)
    const microseconds = [syncMs, linkMs].map((ms) => String(Math.round(1_000 * ms)))
    const env = { ...process.env, [MARK]: '1' }
    const child = spawn(program, [...microseconds, ...command], { stdio: 'inherit', env })
    void listenForStop(() => {}).asked.then(() => child.kill('SIGTERM'))
    const [code] = await once(child, 'exit')
    return code ?? 1
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

function compile(directory: string): string {
  const program = path.join(directory, 'delay')
  try {
    execFileSync('cc', ['-O2', '-pthread', '-o', program, beside('delay.c')], { stdio: 'pipe' })
    return program
  } catch (error) {
    const needs = '--sync-delay and --link-delay need Linux 5.19 or later, and the C compiler `cc`'
    throw new CommandError(`${needs}: ${(error as Error).message}`)
  }
}

/** Throws if a delay is not in force. */
export async function probe(directory: string, { syncMs, linkMs }: Delays): Promise<Probed> {
  await using server = await echoServer()
  const { port } = server.address() as { port: number }
  const script = `import(process.argv[1]).then(({ main }) => main(...process.argv.slice(2)))`
  const given = [new URL('probe.mjs', import.meta.url).href, path.resolve(directory), String(port)]
  const { stdout } = await promisify(execFile)(process.execPath, ['-e', script, ...given])
  const probed: Probed = { ...JSON.parse(stdout), clientRoundTripMs: await roundTripMs(port) }
  const { fsyncMs, fdatasyncMs, dsyncWriteMs, peerRoundTripMs } = probed
  if (Math.min(fsyncMs, fdatasyncMs, dsyncWriteMs) < syncMs || peerRoundTripMs < 2 * linkMs)
    throw new CommandError(`the delays are not in force: ${probedText(probed)}`)
  return probed
}

export function probedText(probed: Probed): string {
  const { fsyncMs, fdatasyncMs, dsyncWriteMs, peerRoundTripMs, clientRoundTripMs } = probed
  const ms = (value: number): string => `${value.toFixed(2)} ms`
  return (
    `In plain loops, a write takes ${ms(fsyncMs)} with fsync, ${ms(fdatasyncMs)} with fdatasync and ${ms(dsyncWriteMs)} with O_DSYNC.\n` +
    `A round trip takes ${ms(peerRoundTripMs)} between nodes and ${ms(clientRoundTripMs)} from a client. ` +
    `So a replicated write needs at least ${ms(dsyncWriteMs + peerRoundTripMs + clientRoundTripMs)}.`
  )
}
