// A lock between processes that share a directory, also from other containers or machines.
//
// Each contender creates a file of its own and then lists the directory, so of two contenders at least
// one sees the other. An owner in our pid namespace is gone when its process is. For any other owner
// the file is a lease: it is gone when we have watched the file stay the same for LEASE_MS. So no two
// clocks are compared. An owner that stands still for that long loses the lock; see isHeld().
//
// These files are a protocol with release 0.8, which may have the same folder during an upgrade. Its
// commands take this lock while another process holds one of SQLite, so that cannot replace it.

import { randomBytes } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { hostname } from 'node:os'
import path from 'node:path'
import { isAlive, isVisible, markOf, type ProcessMark } from './running.ts'

export const LEASE_MS = 10_000
const RENEW_EVERY_MS = 1_000
const LOOK_AGAIN_MS_MAX = 50
/** Long enough for contenders that saw each other, and both stepped back. */
const PATIENCE_MS = 200

export interface LockOptions {
  /** How long to wait for an owner that is alive. */
  readonly patienceMs?: number
  readonly clock?: Clock
}

interface Clock {
  nowMs(): number
  sleep(ms: number): void
}

interface Owner extends ProcessMark {
  readonly host: string
}

/** The message names the owner, as in `pid 7 on web-1`. */
export class LockedError extends Error {
  override readonly name = 'LockedError'
}

export class FileLock {
  readonly #file: string
  readonly #owner: Owner = { ...markOf(process.pid), host: hostname() }
  readonly #renewing: NodeJS.Timeout
  #renewals = 0

  /** Blocks the thread while it waits. Throws a LockedError if somebody else keeps the lock. */
  static take(directory: string, name: string, options: LockOptions = {}): FileLock {
    const { patienceMs = PATIENCE_MS, clock = SYSTEM_CLOCK } = options
    const prefix = `.${name}.lock-`
    const rivals = new Rivals(directory, prefix, clock)
    const untilMs = clock.nowMs() + patienceMs
    for (;;) {
      const alive = rivals.look()
      if (alive === 'none') {
        const lock = new FileLock(path.join(directory, prefix + randomBytes(8).toString('hex')))
        if (rivals.files().every((file) => file === lock.#file)) return lock
        lock.release()
      } else if (alive !== 'unknown' && clock.nowMs() >= untilMs) {
        throw new LockedError(`pid ${alive.pid}${isVisible(alive) ? '' : ` on ${alive.host}`}`)
      }
      clock.sleep(1 + Math.random() * LOOK_AGAIN_MS_MAX)
    }
  }

  private constructor(file: string) {
    this.#file = file
    try {
      this.#write('wx')
    } catch (error) {
      if (existsSync(file)) rmSync(file) // A full disk leaves an empty file.
      throw error
    }
    this.#renewing = setInterval(() => this.#renew(), RENEW_EVERY_MS).unref()
  }

  /** False after another process has taken this one for gone. */
  isHeld(): boolean {
    return existsSync(this.#file)
  }

  release(): void {
    clearInterval(this.#renewing)
    rmSync(this.#file, { force: true })
  }

  #renew(): void {
    this.#renewals += 1
    try {
      this.#write('r+')
    } catch {
      // The lock is lost, or will be if no later renewal gets through.
    }
  }

  #write(flag: string): void {
    writeFileSync(this.#file, JSON.stringify({ ...this.#owner, renewals: this.#renewals }), {
      flag,
    })
  }
}

/** The lock files of other processes. */
class Rivals {
  readonly #directory: string
  readonly #prefix: string
  readonly #clock: Clock
  readonly #seen = new Map<string, { text: string; sinceMs: number; wasRenewed: boolean }>()

  constructor(directory: string, prefix: string, clock: Clock) {
    this.#directory = directory
    this.#prefix = prefix
    this.#clock = clock
  }

  files(): string[] {
    const names = readdirSync(this.#directory).filter((name) => name.startsWith(this.#prefix))
    return names.map((name) => path.join(this.#directory, name))
  }

  /** Removes the files of those who are gone, and returns one who is known to be alive. */
  look(): Owner | 'unknown' | 'none' {
    let found: 'unknown' | 'none' = 'none'
    for (const file of this.files()) {
      const verdict = this.#judge(file)
      if (verdict === 'gone') rmSync(file, { force: true })
      else if (verdict === 'unknown') found = verdict
      else return verdict
    }
    return found
  }

  #judge(file: string): Owner | 'unknown' | 'gone' {
    const text = textOf(file)
    const owner = ownerIn(text)
    if (owner !== null && isVisible(owner)) return isAlive(owner) ? owner : 'gone'
    const nowMs = this.#clock.nowMs()
    const before = this.#seen.get(file)
    const seen =
      before?.text === text ? before : { text, sinceMs: nowMs, wasRenewed: before !== undefined }
    this.#seen.set(file, seen)
    if (nowMs - seen.sinceMs >= LEASE_MS) return 'gone'
    return seen.wasRenewed && owner !== null ? owner : 'unknown'
  }
}

function textOf(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return ''
    throw error
  }
}

/** Null while the file is being written, and after a power cut. */
function ownerIn(text: string): Owner | null {
  try {
    return JSON.parse(text)
  } catch {
    return null
  }
}

const SYSTEM_CLOCK: Clock = {
  nowMs: () => performance.now(),
  sleep: (ms) => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms),
}
