// Shares the process's limit of open files among the connections of clients and the tables that the store
// holds open. Both can do without a descriptor. The log, LevelDB, peers and probes cannot, so theirs are reserved.
//
// Keeps: connections + tables <= limit - reserve.

import { readFileSync } from 'node:fs'

/** 160 for peers (pending, members, strangers, outbound), 64 for OPS_PORT, and 96 for files and threads. */
const RESERVED_DESCRIPTORS_MAX = 320
/** Of the limit. */
export const TABLES_SHARE = 1 / 4
/** Of the room for connections. Streams stay for long, and must leave some to publishers. */
const STREAMS_SHARE = 3 / 4
/** Anybody can reach HOOKS_PORT, so it leaves the rest of the room to clients. */
const PUBLIC_SHARE = 7 / 8

export const RAISE_OPEN_FILES =
  'Raise the hard limit of open files: `ulimit -n` in a shell, LimitNOFILE in systemd, or `--ulimit nofile` in Docker'

/** Below it, the reserve of half the limit is too small for the node's own files and threads. */
const WORKING_LIMIT_MIN = 128

export const lowLimitRemedy = (needed: number): string =>
  `${RAISE_OPEN_FILES}. These settings need ${needed}, and below about ${WORKING_LIMIT_MIN} a node cannot work at all`

export class Descriptors {
  /** Infinite where the system does not tell it. */
  readonly limit: number
  /** How many are open. Their owners count them. */
  tables = 0
  connections = 0

  constructor(limit: number) {
    this.limit = limit
  }

  /** For the connections of all ports together. It shrinks as the store grows. */
  get room(): number {
    const reserve = Math.min(RESERVED_DESCRIPTORS_MAX, Math.ceil(this.limit / 2))
    return this.limit - reserve - this.tables
  }

  get streamsMax(): number {
    return Math.floor(this.room * STREAMS_SHARE)
  }

  /** How many more may be opened now. */
  free(isPublic = false): number {
    return Math.floor(this.room * (isPublic ? PUBLIC_SHARE : 1)) - this.connections
  }
}

/** A limit under which these settings hold, however large the store is. */
export function descriptorsNeeded(
  { connectionsMax, subscribersMax }: { connectionsMax: number; subscribersMax: number },
  hasHooksPort: boolean,
): number {
  const connections = hasHooksPort ? (2 * connectionsMax) / PUBLIC_SHARE : connectionsMax
  const room = Math.ceil(Math.max(connections, subscribersMax / STREAMS_SHARE))
  return Math.ceil((room + RESERVED_DESCRIPTORS_MAX) / (1 - TABLES_SHARE))
}

/** All stores and servers of a process draw on one limit. */
export const PROCESS_DESCRIPTORS = new Descriptors(limitOfProcess())

/**
 * Undefined unless a lack of descriptors has caused the error. A thread that cannot start has the code only
 * in its message. LevelDB has only the text of the C library, which differs between glibc and musl.
 */
export function descriptorAdvice(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined
  const text = `${(error as NodeJS.ErrnoException).code} ${error.message}`
  if (/\bENFILE\b|Too many open files in system/.test(text))
    return 'The machine has run out of file descriptors: find the program that holds them, or raise fs.file-max.'
  if (!/\bEMFILE\b|Too many open files|No file descriptors available/.test(text))
    return descriptorAdvice(error.cause)
  const { limit } = PROCESS_DESCRIPTORS
  const had = Number.isFinite(limit) ? ` It was ${limit} when the node started.` : ''
  return `${RAISE_OPEN_FILES}.${had}`
}

/** Node.js has raised the soft limit to the hard one. */
function limitOfProcess(): number {
  try {
    return Number(/^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))![1])
  } catch {
    return Number.POSITIVE_INFINITY
  }
}
