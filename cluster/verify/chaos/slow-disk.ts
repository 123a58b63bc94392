// Makes the disk of a running node slower. The program strace can delay each write of another
// process that must reach the disk. When strace ends, the process continues as before.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'

const TRIAL_MS_MAX = 5_000

/**
 * Says why disks cannot be slowed down here. Null if they can. The trial attaches to a sibling, as
 * SlowDisk does: with Yama's ptrace_scope=1, strace may trace only its own children.
 */
export async function slowDiskLacks(): Promise<string | null> {
  const sibling = spawn(process.execPath, ['-e', 'process.stdin.resume()'])
  const tracer = spawn('strace', [...inject(1), '-p', String(sibling.pid)], {
    timeout: TRIAL_MS_MAX,
  })
  // strace first says that it has attached, or why it has not. It ends with its process.
  tracer.stderr.once('data', () => sibling.stdin.end())
  try {
    const [code] = await once(tracer, 'exit')
    return code === 0 ? null : 'this system does not allow strace to attach to processes'
  } catch {
    return 'strace is not installed'
  } finally {
    sibling.kill()
  }
}

export class SlowDisk {
  readonly #tracer: ChildProcess

  constructor(pid: number, delayMs: number) {
    // -f is needed because the threads of Node.js write to the disk, not the main thread.
    this.#tracer = spawn('strace', [...inject(delayMs), '-qq', '-f', '-p', String(pid)], {
      stdio: 'ignore',
    })
    this.#tracer.on('error', () => {})
  }

  async end(): Promise<void> {
    const { exitCode, signalCode } = this.#tracer
    if (exitCode !== null || signalCode !== null || this.#tracer.pid === undefined) return
    const ended = once(this.#tracer, 'exit')
    // After SIGTERM, strace leaves the process and ends. The process continues.
    this.#tracer.kill('SIGTERM')
    await ended
  }
}

function inject(delayMs: number): string[] {
  return [
    // A node writes its log with pwrite. It uses fdatasync when its database must reach the disk.
    ...['-o', '/dev/null', '-e', 'trace=pwrite64,fdatasync'],
    ...['-e', `inject=pwrite64,fdatasync:delay_enter=${delayMs * 1_000}`],
  ]
}
