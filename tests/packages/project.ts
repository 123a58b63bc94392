// A project of somebody else: a folder outside the clone with packages from npm, ours among them.

import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'

export const ROOT = path.join(import.meta.dirname, '..', '..')
const OUTPUT_BYTES_MAX = 16 * 1024 * 1024
const { version } = JSON.parse(readFileSync(path.join(ROOT, 'package.json'), 'utf8'))

/** Path of a package that `npm run build` has made. */
export const tarball = (name: string): string => path.join(ROOT, 'dist', `${name}-${version}.tgz`)

export class Project {
  readonly directory = mkdtempSync(path.join(tmpdir(), 'sekali-project-'))

  /** `packages`: as `npm install` takes them. */
  async install(...packages: string[]): Promise<void> {
    this.write('package.json', '{ "type": "module" }')
    await this.run('npm', ['install', '--no-audit', '--no-fund', ...packages])
  }

  write(file: string, text: string): void {
    writeFileSync(path.join(this.directory, file), text)
  }

  /** What it printed. Rejects with all that it said if it fails. */
  async run(program: string, args: readonly string[], env: object = {}): Promise<string> {
    const options = {
      cwd: this.directory,
      env: { ...process.env, ...env },
      maxBuffer: OUTPUT_BYTES_MAX,
    }
    return promisify(execFile)(program, args, options).then(
      ({ stdout }) => stdout,
      ({ message, stdout }) => Promise.reject(new Error(`${message}\n${stdout}`)),
    )
  }

  /** Path of a program of an installed package. */
  program(packageName: string, file: string): string {
    return path.join(this.directory, 'node_modules', packageName, file)
  }

  remove(): void {
    rmSync(this.directory, { recursive: true, force: true })
  }
}
