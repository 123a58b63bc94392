// Runs the commands of a page, but against a cluster on other ports. `npm run X` is replaced by the command that
// package.json has for it. Some commands never end, such as `npm run tail`: they are stopped after their first line.

import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { type Block, type Command, ROOT } from './pages.ts'

const BIN = path.join(ROOT, 'node_modules', '.bin')
const DOCUMENTED_PORT = 8_001
const MARK = '--- next command ---'
/** The next command often waits for the killed node, and `npm start` waits for five seconds. */
const SOON_BACK = ' --for 1'

export const SCRIPTS: Readonly<Record<string, string>> = JSON.parse(
  readFileSync(path.join(ROOT, 'package.json'), 'utf8'),
).scripts

/** What a script of package.json gives Node.js to run; null if it runs something else. */
export const scriptOf = (name: string): string | null =>
  /^node (\S+\.(?:ts|mjs)( \w+)?)$/.exec(SCRIPTS[name] ?? '')?.[1] ?? null

export const isStart = ({ text }: Command): boolean => text.startsWith('npm start')

/** `curl -N` keeps its connection open, and `tail` only ends with `--count` or `--existing`. */
export const isEndless = ({ text }: Command): boolean =>
  /\bcurl -s?N\b/.test(text) ||
  (/^npm run (--silent )?tail\b/.test(text) && !/--(count|existing)\b/.test(text))

export interface Ran {
  readonly code: number | null
  /** What each command printed. Commands after a failed one are missing. */
  readonly printed: readonly string[]
  readonly errors: string
}

/** Runs the commands in one shell, which stops at the first command that fails. */
export async function run(
  commands: Block['commands'],
  cwd: string,
  basePort: number,
  signal: AbortSignal,
): Promise<Ran> {
  const lines = commands.flatMap((command) => [
    shellTextOf(command, basePort),
    `printf '\\n%s\\n' '${MARK}'`,
  ])
  const shell = spawn('bash', ['-c', ['set -e -o pipefail', ...lines].join('\n')], {
    cwd,
    detached: true,
    // A reader's commands run from source, and CI names its bundles in NODE_OPTIONS.
    env: { ...process.env, PATH: `${BIN}:${process.env.PATH}`, NO_COLOR: '1', NODE_OPTIONS: '' },
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const end = () => shell.pid !== undefined && process.kill(-shell.pid, 'SIGKILL')
  signal.addEventListener('abort', end, { once: true })
  let output = ''
  let errors = ''
  shell.stdout.setEncoding('utf8').on('data', (text) => {
    output += text
  })
  shell.stderr.setEncoding('utf8').on('data', (text) => {
    errors += text
  })
  const code = await new Promise<number | null>((resolve, reject) => {
    shell.once('error', reject)
    shell.once('close', resolve)
  })
  signal.removeEventListener('abort', end)
  return { code, printed: output.split(MARK).map((text) => text.trim()), errors }
}

function shellTextOf(command: Command, basePort: number): string {
  const text = rewritten(command.text, basePort)
  if (!isEndless(command)) return text
  // The command may have met the closed pipe and ended. One that prints no line fails `read`.
  return `{ IFS= read -r first < <(exec ${text}); kill $! || true; printf '%s\\n' "$first"; }`
}

/** The same command for a cluster on other ports. */
export function rewritten(text: string, basePort: number): string {
  return text
    .replaceAll(/\b(localhost|127\.0\.0\.1):(800[123])\b/g, (_, host: string, port: string) => {
      return `${host}:${Number(port) - DOCUMENTED_PORT + basePort}`
    })
    .replaceAll(/\bnpm run (?:--silent )?([a-z:]+)(?: --(?=\s))?/g, (whole, name: string) => {
      const script = scriptOf(name)
      if (script === null) throw new Error(`${whole}: not a command that this can run`)
      return `node ${path.join(ROOT, script)}${name === 'kill' ? SOON_BACK : ''}`
    })
}

/** Whether a command printed what the page shows. Positions and spaces may differ, and `…` stands for any text. */
export function isShown(shown: string, printed: string): boolean {
  const plain = (text: string) =>
    text.replaceAll(/\s/g, '').replaceAll(/("(?:position|token|version)":)\d+/g, '$1N')
  let from = 0
  for (const piece of shown.split('…').map(plain)) {
    const at = plain(printed).indexOf(piece, from)
    if (at < 0) return false
    from = at + piece.length
  }
  return true
}
