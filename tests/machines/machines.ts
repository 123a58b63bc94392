// Machines for following the manual literally: a folder and a loopback address stand for each, with the package
// installed. The programs in bin/ stand for ssh and systemctl, and those that need root do nothing.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { Guard } from '../../cluster/local/guard.ts'
import { ROOT } from '../docs/pages.ts'

const STUBS = {
  npx: `shift; exec node '${ROOT}/cluster/sekali.mjs' "$@"`,
  id: 'echo 0',
  journalctl: 'tail -n 20 "$DESTDIR/journal"',
  ...{ useradd: '', chgrp: '', chown: '' },
}

/** Machine 1 is 10.0.0.1 in the manual. */
export const hostOf = (n: number): string => `127.0.0.${n}`

export class Machines {
  /** The operator's working directory. */
  readonly directory: string
  readonly #port: number
  readonly #guard = new Guard()
  /** Of the shells, whose process groups the nodes stay in. */
  readonly #groups: number[] = []

  /** `port`: a leased one, which all machines use for clients. */
  constructor(directory: string, port: number) {
    this.directory = directory
    this.#port = port
    mkdirSync(path.join(directory, 'bin'))
    for (const [name, script] of Object.entries(STUBS))
      writeFileSync(path.join(directory, 'bin', name), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
    for (const n of [1, 2, 3, 4]) this.#setUp(n)
  }

  /** The blocks `sh whole` of a page of docs/operations, with the addresses of these machines. */
  blocksOf(page: string): string[] {
    const manual = readFileSync(path.join(ROOT, 'docs/operations', `${page}.md`), 'utf8')
    const withPorts = (hosts: string) => hosts.replaceAll(/[^,]+/g, `$&:${this.#port}`)
    return [...manual.matchAll(/^```sh whole\n(.*?)^```/gms)].map(([, block]) =>
      block!.replaceAll('10.0.0.', '127.0.0.').replaceAll(/(?<=--hosts |--add )\S+/g, withPorts),
    )
  }

  /** Resolves with what the script has printed. Rejects at the first command that fails. */
  async run(script: string): Promise<string> {
    const bins = [path.join(this.directory, 'bin'), path.join(import.meta.dirname, 'bin')]
    const PATH = [...bins, process.env.PATH].join(':')
    const shell = spawn('bash', ['-e', '-o', 'pipefail', '-c', script], {
      cwd: this.directory,
      detached: true,
      env: { ...process.env, PATH, MACHINES: path.join(this.directory, 'machines'), NO_COLOR: '1' },
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    this.#groups.push(-shell.pid!)
    this.#guard.watch(this.#groups)
    const ends = [text(shell.stdout), text(shell.stderr), once(shell, 'exit')] as const
    const [printed, errors, [code]] = await Promise.all(ends)
    if (code !== 0) throw new Error(`${script}\nended with ${code}:\n${printed}${errors}`)
    return printed
  }

  url(n: number): string {
    return `https://${hostOf(n)}:${this.#port}`
  }

  /** A path on machine `n`. */
  pathOn(n: number, file = ''): string {
    return path.join(this.directory, 'machines', hostOf(n), file)
  }

  /** A file of the operator. */
  read(file: string): string {
    return readFileSync(path.join(this.directory, file), 'utf8').trim()
  }

  /** The machine dies with its disk, and an empty one gets its address. */
  lose(n: number): void {
    process.kill(Number(readFileSync(this.pathOn(n, 'pid'), 'utf8')), 'SIGKILL')
    rmSync(this.pathOn(n), { recursive: true, maxRetries: 5 })
    this.#setUp(n)
  }

  close(): void {
    for (const group of this.#groups) {
      try {
        process.kill(group, 'SIGKILL')
      } catch {
        // This shell has left no node behind.
      }
    }
    this.#guard.close()
  }

  #setUp(n: number): void {
    for (const folder of ['etc/systemd/system', 'opt/sekali/node_modules', 'srv', 'var/lib'])
      mkdirSync(this.pathOn(n, folder), { recursive: true })
    symlinkSync(ROOT, this.pathOn(n, 'opt/sekali/node_modules/sekali'))
  }
}
