// The directory of `sekali start`. It has a directory for each node, their logs, and the shared
// secret.
//
//   DIR/.sekali       says that the directory is ours; without it, nothing is ever deleted
//   DIR/.start.lock-… keeps a second `start` out (file-lock.ts)
//   DIR/running.json  which process uses the directory now (running.ts)
//   DIR/secret        CLUSTER_SECRET, created once; only its owner can read it
//   DIR/retired       the ids that are never started again, one in a line
//   DIR/n1 …          DATA_DIR of each node
//   DIR/logs/n1.log   what each node has printed
//   DIR/shard-1 …     the same for each further shard
//
// This file does not know what a node stores in its own directory.

import { randomBytes } from 'node:crypto'
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import path from 'node:path'
import { CommandError } from '../commands/common/args.ts'
import { replaceFile } from '../commands/common/durable.ts'
import { FileLock, LockedError } from '../commands/common/file-lock.ts'
import {
  clusterOn,
  deleteRunning,
  markOf,
  type Running,
  writeRunning,
} from '../commands/common/running.ts'
import { numberOf } from './ports.ts'

const MARK = '.sekali'
const NODE_DIRECTORY = /^n[1-9]\d*$/
const SHARD_DIRECTORY = /^shard-\d+$/
const RETIRED = 'retired'
const OURS = new Set([MARK, RETIRED, 'running.json', 'secret', 'logs'])

export class DataDir {
  readonly path: string
  readonly #lock: FileLock
  #running: Running = { starter: markOf(process.pid), urls: [], control: null }

  private constructor(directory: string, lock: FileLock) {
    this.path = directory
    this.#lock = lock
  }

  /**
   * Reserves the directory for this process. Throws a CommandError if other programs have files
   * there, or if another process uses it.
   */
  static open(directory: string): DataDir {
    try {
      return DataDir.#take(directory)
    } catch (error) {
      if (error instanceof LockedError) {
        throw new CommandError(
          `${directory} is in use by another start (${error.message}): end that one, or give --data another directory`,
        )
      }
      const { code } = error as NodeJS.ErrnoException
      if (code === undefined) throw error
      throw new CommandError(`${directory} cannot be used as data directory (${code})`)
    }
  }

  static #take(directory: string): DataDir {
    const absolute = path.resolve(directory)
    mkdirSync(absolute, { recursive: true })
    const strangers = readdirSync(absolute).filter((name) => !isOurName(name))
    if (strangers.length > 0 && !existsSync(path.join(absolute, MARK))) {
      throw new CommandError(
        `${directory} holds other things (${strangers.slice(0, 3).join(', ')}): give --data an empty or new directory`,
      )
    }
    // The `start` of an older release takes no lock.
    const running = clusterOn(absolute)
    if (running !== null) throw new LockedError(`pid ${running.starter.pid}`)
    const dataDir = new DataDir(absolute, FileLock.take(absolute, 'start'))
    writeFileSync(path.join(dataDir.path, MARK), 'Made by `sekali start`; --fresh may empty it.\n')
    mkdirSync(path.join(dataDir.path, 'logs'), { recursive: true })
    dataDir.#note({})
    return dataDir
  }

  /** Deletes the data and the logs of the nodes. The secret stays. */
  empty(): void {
    for (const name of readdirSync(this.path)) {
      if (!NODE_DIRECTORY.test(name) && name !== 'logs' && name !== RETIRED) continue
      rmSync(path.join(this.path, name), { recursive: true, force: true })
    }
    mkdirSync(path.join(this.path, 'logs'), { recursive: true })
  }

  /** Shard 0 has this directory itself, so a cluster without shards can become shard 0. */
  ofShard(shard: number): DataDir {
    return shard === 0 ? this : DataDir.open(path.join(this.path, `shard-${shard}`))
  }

  /**
   * The nodes of earlier starts that are not retired. A log file counts, too: a node whose directory
   * was deleted is still a member, and gets its data from the others.
   */
  nodeIds(): string[] {
    const directories = readdirSync(this.path).filter((name) => NODE_DIRECTORY.test(name))
    const retired = this.retiredIds()
    if (directories.every((id) => retired.includes(id))) return []
    const logged = readdirSync(path.join(this.path, 'logs')).map((name) => name.split('.')[0]!)
    return [...new Set([...directories, ...logged])]
      .filter((id) => NODE_DIRECTORY.test(id) && !retired.includes(id))
      .sort((one, other) => numberOf(one) - numberOf(other))
  }

  /** Before a new cluster is founded: the logs of a former one must not pass for its members. */
  setLogsAside(founders: readonly string[]): void {
    const logs = path.join(this.path, 'logs')
    for (const name of readdirSync(logs)) {
      const id = name.split('.')[0]!
      if (!NODE_DIRECTORY.test(id) || founders.includes(id)) continue
      renameSync(path.join(logs, name), path.join(logs, `former-${name}`))
    }
  }

  retiredIds(): string[] {
    const file = path.join(this.path, RETIRED)
    return existsSync(file) ? (readFileSync(file, 'utf8').match(/n\d+/g) ?? []) : []
  }

  /** The directory of the node stays. */
  retire(id: string): void {
    const ids = new Set([...this.retiredIds(), id])
    replaceFile(path.join(this.path, RETIRED), `${[...ids].join('\n')}\n`)
  }

  nodeDir(id: string): string {
    return path.join(this.path, id)
  }

  logPath(id: string): string {
    return path.join(this.path, 'logs', `${id}.log`)
  }

  /** The secret is created at the first start, and then it stays the same. */
  secret(): string {
    const file = path.join(this.path, 'secret')
    if (!existsSync(file)) writeFileSync(file, randomBytes(32).toString('hex'), { mode: 0o600 })
    if ((statSync(file).mode & 0o077) !== 0) chmodSync(file, 0o600)
    const secret = readFileSync(file, 'utf8').trim()
    if (secret === '') throw new CommandError(`${file} is empty: delete it to have a new one made`)
    return secret
  }

  /** Writes into running.json how other commands can reach the cluster. */
  noteReach(reach: Pick<Running, 'urls' | 'shards' | 'control'>): void {
    this.#note(reach)
  }

  /** After this, another process may use the directory. */
  release(): void {
    if (this.#lock.isHeld()) deleteRunning(this.path)
    this.#lock.release()
  }

  #note(news: Partial<Running>): void {
    this.#running = { ...this.#running, ...news }
    writeRunning(this.path, this.#running)
  }
}

function isOurName(name: string): boolean {
  return (
    OURS.has(name) ||
    NODE_DIRECTORY.test(name) ||
    SHARD_DIRECTORY.test(name) ||
    name.startsWith('.') ||
    name === 'lost+found'
  )
}
