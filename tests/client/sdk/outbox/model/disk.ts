// A disk whose operations take time and fail, and which loses or tears what was not synced.

import type { Disk, DiskFile } from '../../../../../client/sdk/outbox/disk.ts'
import type { Process, Scene } from './ledger.ts'

interface Inode {
  cached: Buffer
  durable: Buffer
}

export class DiskError extends Error {}

export class FaultyDisk {
  isWell = false
  fullUntilMs = 0
  holder: Process | null = null
  releasedMs = 0
  #tenures = 0
  #names = new Map<string, Inode>()
  #durableNames = new Map<string, Inode>()
  readonly #scene: Scene

  constructor(scene: Scene) {
    this.#scene = scene
  }

  textOf(path: string): string {
    return String(this.#names.get(path)?.cached ?? '')
  }

  portOf(process: Process): Disk {
    const syncNames = (): Promise<void> =>
      this.#step(process, 'sync folder', () => {
        this.#durableNames = new Map(this.#names)
      })
    return {
      lock: async (path) => {
        await this.#pause(process)
        if (this.holder !== null) return null
        this.holder = process
        process.tenure = ++this.#tenures
        return { path, unlock: async () => this.release(process) }
      },
      open: async (path) => {
        const inode = this.#names.get(path) ?? { cached: Buffer.alloc(0), durable: Buffer.alloc(0) }
        await this.#step(process, `open ${path}`, () => this.#names.set(path, inode))
        await syncNames()
        return this.#fileOf(inode, process)
      },
      rename: async (from, to) => {
        await this.#step(process, 'rename', () => {
          this.#names.set(to, this.#names.get(from)!).delete(from)
        })
        await syncNames()
      },
      sizeOf: async (path) => this.#names.get(path)?.cached.length ?? 0,
      remove: (path) => this.#step(process, `remove ${path}`, () => this.#names.delete(path)),
    }
  }

  release(process: Process): void {
    if (this.holder !== process) return
    this.holder = null
    this.releasedMs = this.#scene.time.nowMs
  }

  losePower(): void {
    const { dice } = this.#scene
    this.#names = new Map(dice.pick(this.#names, this.#durableNames))
    this.#durableNames = new Map(this.#names)
    for (const inode of this.#names.values()) {
      const { cached, durable } = inode
      const outcomes = [durable, cached]
      if (cached.length > durable.length) {
        const at = durable.length + dice.below(cached.length - durable.length)
        outcomes.push(cached.subarray(0, at), Buffer.from(cached).fill(0, durable.length, at))
      }
      inode.cached = inode.durable = dice.pick(...outcomes)
    }
  }

  #fileOf(inode: Inode, process: Process): DiskFile {
    const step = (name: string, effect: () => unknown) => this.#step(process, name, effect)
    const write = (bytes: Buffer): void => {
      if (this.#scene.time.nowMs < this.fullUntilMs) this.#fail(process, 'ENOSPC')
      inode.cached = Buffer.concat([inode.cached, bytes])
    }
    return {
      get size() {
        return inode.cached.length
      },
      read: async (offset, length) => {
        await step('read', () => {})
        if (offset + length > inode.cached.length) throw new Error('a read beyond the end')
        return inode.cached.subarray(offset, offset + length)
      },
      append: async (bytes) => {
        const part = this.#scene.dice.below(bytes.length)
        await step('begin to append', () => write(bytes.subarray(0, part)))
        await step(`append ${bytes.subarray(0, 500)}`.trim(), () => write(bytes.subarray(part)))
      },
      truncate: (size) => step('truncate', () => (inode.cached = inode.cached.subarray(0, size))),
      sync: () => step('sync', () => (inode.durable = inode.cached)),
      close: () => this.#pause(process),
    }
  }

  /** A step that fails may have had its effect. */
  async #step(process: Process, name: string, effect: () => unknown): Promise<void> {
    const { dice, time, plan, ledger } = this.#scene
    await this.#pause(process)
    time.note(`${process.name} disk: ${name}`)
    ledger.check(this.holder === process, 'only the holder of the lock uses the disk', name)
    const fails = !this.isWell && dice.chance(plan.shares.diskFaults)
    if (!fails || dice.chance(0.5)) effect()
    if (fails) this.#fail(process, 'EIO')
  }

  #fail(process: Process, code: string): never {
    this.#scene.time.note(`${process.name} disk: ${code}`)
    process.hasDiskFailed = true
    throw new DiskError(code)
  }

  #pause(process: Process): Promise<void> {
    const { time, dice, plan } = this.#scene
    return time.sleep(dice.below(plan.diskMsMax), process)
  }
}
