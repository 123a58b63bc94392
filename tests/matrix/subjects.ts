// Runs the programs that use the clients, and keeps what they report.

import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { onTestFinished } from 'vitest'
import { program } from '../programs.ts'

const COMMON = ['publish', 'read', 'follow', 'lock', 'worker', 'group'] as const

/** The calls that each client repeats. */
export const CALLS = {
  typescript: [...COMMON, 'cache', 'near cache'],
  python: [...COMMON, 'log handler'],
  asyncio: COMMON,
} as const

export type Language = keyof typeof CALLS
export type Call = (typeof CALLS)[Language][number] | 'held lock' | 'close'

export const LANGUAGES = Object.keys(CALLS) as Language[]

/** One step of a call. Times are those of the wall clock, which all processes share. */
export interface Note {
  readonly client: string
  readonly call: Call
  /** When the wait for this step began. For `follow`, that is when its event was published. */
  readonly sinceMs: number
  readonly atMs: number
  readonly value?: number | undefined
  readonly error?: string
}

/** How a client reaches the cluster. */
export interface Entrance {
  readonly nodes: readonly string[]
  readonly ca?: string
  /** The only names that it can resolve, with their addresses. */
  readonly hosts?: Readonly<Record<string, readonly string[]>>
}

export interface Orders {
  readonly clients: readonly (Entrance & { readonly name: string })[]
  readonly tokenFile: string
}

const ROOT = path.join(import.meta.dirname, '..', '..')
const PROGRAMS = path.join(import.meta.dirname, 'programs')
const REQUIREMENTS = readFileSync(path.join(ROOT, 'tests', 'python', 'requirements.txt'), 'utf8')
const DEPENDENCIES = REQUIREMENTS.match(/^(?:aiohappyeyeballs|cronsim|h11|httpx)==.*/gm)!
const PACKAGES = path.join(
  ROOT,
  'node_modules',
  '.cache',
  DEPENDENCIES.join('-').replaceAll('==', '-'),
)

export function installDependencies(): void {
  if (existsSync(path.join(PACKAGES, 'httpx'))) return
  const install = ['-m', 'pip', 'install', '--quiet', '--compile', '--target', PACKAGES]
  execFileSync(program('python3', 'python3-pip'), [...install, ...DEPENDENCIES])
}

export class Subjects {
  readonly notes: Note[] = []
  /** Their warnings. */
  stderr = ''
  readonly #children = new Map<Language, ChildProcess>()

  start(language: Language, orders: Orders): void {
    const [file, script] =
      language === 'typescript' ? [process.execPath, 'calls.ts'] : ['python3', 'calls.py']
    const PYTHONPATH = [path.join(ROOT, 'client', 'python', 'src'), PACKAGES].join(path.delimiter)
    const child = spawn(file, [path.join(PROGRAMS, script), JSON.stringify(orders), language], {
      env: { ...process.env, PYTHONPATH, PYTHONDONTWRITEBYTECODE: '1' },
    })
    onTestFinished(() => void child.kill('SIGKILL'))
    createInterface(child.stdout).on('line', (line) => this.notes.push(JSON.parse(line)))
    createInterface(child.stderr).on('line', (line) => (this.stderr += `${language}: ${line}\n`))
    child.on('close', (code) => code === 0 && this.#children.delete(language))
    this.#children.set(language, child)
  }

  /** Those that have not ended well. */
  get running(): Language[] {
    return [...this.#children.keys()]
  }

  get errors(): string[] {
    return this.notes.flatMap(({ client, call, error }) =>
      error ? `${client}, ${call}: ${error}` : [],
    )
  }

  of(client: string, call: Call): Note[] {
    return this.notes.filter((note) => note.client === client && note.call === call)
  }

  close(): void {
    for (const child of this.#children.values()) child.stdin!.end()
  }
}
