// What processes and the disk have used, read from Linux (/proc) before and after a load.
//
// Written bytes are those of the disk itself (/proc/diskstats). /proc/PID/io counts whole pages of
// the cache, so it shows much too much for small writes. All nodes use the same disk, and other
// programs may write to it, too.

import { closeSync, fsyncSync, openSync, readdirSync, readFileSync, statSync } from 'node:fs'
import path from 'node:path'
import { statFieldsOf } from '../../commands/common/running.ts'

export interface ProcessUsage {
  readonly cpuSeconds: number
  readonly rssBytes: number
  /** Like `rssBytes`, but memory that several processes share is divided between them. */
  readonly pssBytes: number
  /** The part of `rssBytes` that is no mapped file, so the kernel cannot drop it. */
  readonly anonymousBytes: number
}

export interface DeviceUsage {
  readonly writtenBytes: number
  readonly flushes: number
}

const SECTOR_BYTES = 512
const KIB = 1_024
/** Linux counts processor time in this unit: 100 ticks are one second. */
const TICKS_PER_SECOND = 100

/** The usage of a process and of all processes that it started. */
export function usageOf(pid: number): ProcessUsage {
  const usage = { cpuSeconds: 0, rssBytes: 0, pssBytes: 0, anonymousBytes: 0 }
  for (const member of withDescendants(pid)) {
    const fields = statFieldsOf(member)
    if (fields === null) continue
    usage.cpuSeconds += (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND
    const memory = textOf(`/proc/${member}/smaps_rollup`)
    usage.rssBytes += kibOf(memory, 'Rss') * KIB
    usage.pssBytes += kibOf(memory, 'Pss') * KIB
    usage.anonymousBytes += kibOf(memory, 'Anonymous') * KIB
  }
  return usage
}

/** Of one process, and cheap enough to be sampled during a load. */
export function anonymousBytesOf(pid: number): number {
  return kibOf(textOf(`/proc/${pid}/status`), 'RssAnon') * KIB
}

/** The usage of the disk with this directory. Null if the system does not say it. */
export function deviceUsageOf(directory: string): DeviceUsage | null {
  const { dev } = statSync(directory)
  const major = (dev >> 8) & 0xfff
  const minor = (dev & 0xff) | ((dev >> 12) & 0xfff00)
  return deviceUsageIn(textOf('/proc/diskstats'), major, minor)
}

/**
 * Reads /proc/diskstats. Each line begins with the two numbers of a disk. Field 10 says how many
 * sectors were written, and field 19 how often the disk was flushed.
 */
export function deviceUsageIn(text: string, major: number, minor: number): DeviceUsage | null {
  for (const line of text.split('\n')) {
    const fields = line.trim().split(/\s+/)
    if (Number(fields[0]) !== major || Number(fields[1]) !== minor) continue
    return {
      writtenBytes: Number(fields[9]) * SECTOR_BYTES,
      flushes: Number(fields[18] ?? Number.NaN),
    }
  }
  return null
}

/**
 * Waits until everything in these files is on the disk. So a measurement does not count what was
 * written before. The command `sync` would also wait for other programs.
 */
export function flushFiles(directory: string): void {
  for (const entry of readdirSync(directory, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue
    try {
      const descriptor = openSync(path.join(entry.parentPath, entry.name), 'r')
      fsyncSync(descriptor)
      closeSync(descriptor)
    } catch (error) {
      // The file was deleted in the meantime.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    }
  }
}

/** How much space the files in a directory take on the disk. Holes in files do not count. */
export function diskBytesOf(directory: string): number {
  let bytes = 0
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' })) {
    // A file may be deleted in the meantime.
    bytes += (statSync(`${directory}/${name}`, { throwIfNoEntry: false })?.blocks ?? 0) * 512
  }
  return bytes
}

function withDescendants(root: number): number[] {
  const children = new Map<number, number[]>()
  for (const name of readdirSync('/proc')) {
    if (!/^\d+$/.test(name)) continue
    const parent = Number(statFieldsOf(Number(name))?.[1])
    if (!Number.isNaN(parent)) children.set(parent, [...(children.get(parent) ?? []), Number(name)])
  }
  const found = [root]
  for (const pid of found) found.push(...(children.get(pid) ?? []))
  return found
}

function kibOf(text: string, name: string): number {
  return Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(text)?.[1] ?? 0)
}

function textOf(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch {
    return ''
  }
}
