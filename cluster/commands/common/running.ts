// DIR/running.json says which process uses a data directory now, and how to reach its cluster.
//
// `start` writes the file and deletes it at the end. The other commands read it to find the nodes. The
// file is valid only while the process that wrote it is running, and only in its container.

import { readFileSync, readlinkSync, rmSync } from 'node:fs'
import { hostname } from 'node:os'
import path from 'node:path'
import { replaceFile } from './durable.ts'

/** A process. A later process may have the same pid, but not the same time of its start. */
export interface ProcessMark {
  readonly pid: number
  /**
   * When it started, in clock ticks since the machine started. Null if the system does not say it.
   */
  readonly startedTicks: number | null
  /** Where the pid has a meaning: one pid namespace during one boot. Older releases omit it. */
  readonly namespace?: string
}

export interface Running {
  readonly starter: ProcessMark
  /** The URLs of the nodes for clients. With several shards, those of shard 0. */
  readonly urls: readonly string[]
  /** The URLs of each shard. Missing if there is only one cluster. */
  readonly shards?: readonly (readonly string[])[]
  /** The address that can kill and restart nodes (control.ts). Null if there is none. */
  readonly control: string | null
}

const fileIn = (directory: string): string => path.join(directory, 'running.json')

/** Null if the file is missing, or if it is incomplete after a crash. */
function readRunning(directory: string): Running | null {
  try {
    return JSON.parse(readFileSync(fileIn(directory), 'utf8'))
  } catch {
    return null
  }
}

export function writeRunning(directory: string, running: Running): void {
  replaceFile(fileIn(directory), `${JSON.stringify(running)}\n`)
}

export function deleteRunning(directory: string): void {
  rmSync(fileIn(directory), { force: true })
}

/** The cluster whose `start` runs in this directory now. Null if there is none. */
export function clusterOn(directory: string): Running | null {
  const running = readRunning(directory)
  return running !== null && isVisible(running.starter) && isAlive(running.starter) ? running : null
}

export function markOf(pid: number): ProcessMark {
  return { pid, startedTicks: startedTicksOf(pid), namespace: NAMESPACE }
}

/** False for a process of another container, machine or boot, of which isAlive() can say nothing. */
export function isVisible({ namespace = NAMESPACE }: ProcessMark): boolean {
  return namespace === NAMESPACE
}

const NAMESPACE = (() => {
  try {
    const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
    return `${boot} ${readlinkSync('/proc/self/ns/pid')}`
  } catch {
    return hostname() // Only Linux has /proc and pid namespaces.
  }
})()

export function isAlive(mark: ProcessMark): boolean {
  try {
    process.kill(mark.pid, 0)
  } catch (error) {
    // EPERM means that there is such a process, but it belongs to another user.
    if ((error as NodeJS.ErrnoException).code !== 'EPERM') return false
  }
  return mark.startedTicks === null || startedTicksOf(mark.pid) === mark.startedTicks
}

/**
 * When the process has started: field 22 of /proc/PID/stat. Null if the process has ended, also if
 * the system still lists it (state Z).
 */
function startedTicksOf(pid: number): number | null {
  const fields = statFieldsOf(pid)
  return fields === null || fields[0] === 'Z' ? null : Number(fields[19])
}

/**
 * What Linux says about a process in /proc/PID/stat, beginning with the third field. The second one
 * is a name, which may contain spaces. Null if there is no such process.
 */
export function statFieldsOf(pid: number): string[] | null {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'utf8')
    return text.slice(text.lastIndexOf(')') + 2).split(' ')
  } catch {
    return null
  }
}
