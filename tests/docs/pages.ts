// Reads the documentation for the tests: pages with their blocks of commands, links and headings. It understands only the
// parts of Markdown and of shell syntax that our pages use.

import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'

export const ROOT = path.join(import.meta.dirname, '../..')

/** Reasons why the tests do not run a block. A block names its reason in its first line, after `sh`. */
export const REASONS: Readonly<Record<string, string>> = {
  asks: 'asks for a secret; tests/interop/hooks.slow.test.ts runs it',
  docker: 'needs a Docker engine; tests/compose has one',
  long: 'runs for longer than a test may; what it starts has tests of its own',
  machine: 'is for other machines than this one',
  whole: 'is run with the others like it, by tests/cluster/commands/init/life.slow.test.ts',
  program: 'needs a program that npm does not bring; tests/interop has some',
}

export interface Command {
  /** The command without comments. */
  readonly text: string
  /** The comment lines below the command. They show what it prints. */
  readonly shown: string
}

export interface Block {
  readonly line: number
  readonly info: string
  /** Why the tests do not run it; null if they do. */
  readonly reason: string | null
  readonly commands: readonly Command[]
}

export interface Page {
  /** The path inside the repository. */
  readonly file: string
  readonly text: string
  /** The text without its blocks. */
  readonly prose: string
  readonly blocks: readonly Block[]
}

/** The README comes first: its commands expect an empty cluster. */
export function pages(): readonly Page[] {
  const docs = globSync('docs/**/*.md', { cwd: ROOT }).sort()
  const ofCode = globSync(
    '{client,client/python,raft,node,node/*,node/*/*,cluster/*,cluster/verify/*,tests,tests/simulation,tests/compose,.ci}/README.md',
    {
      cwd: ROOT,
    },
  )
  return ['README.md', ...docs, 'CONTRIBUTING.md', 'CHANGELOG.md', ...ofCode.sort()].map(read)
}

function read(file: string): Page {
  const text = readFileSync(path.join(ROOT, file), 'utf8')
  return { file, ...parts(text), text }
}

/** The content of a block that has a file name in its first line, such as `python publish.py`. */
export function program(page: string, name: string): string {
  const lines = readFileSync(path.join(ROOT, page), 'utf8').split('\n')
  const start = lines.findIndex((line) => line.startsWith('```') && line.endsWith(` ${name}`))
  if (start < 0) throw new Error(`${page} has no ${name}`)
  return lines.slice(start + 1, lines.indexOf('```', start)).join('\n')
}

/** Splits a page into its text and its blocks. In the text, an empty line replaces each block. */
export function parts(text: string): { prose: string; blocks: Block[] } {
  const prose: string[] = []
  const blocks: Block[] = []
  let open: { line: number; info: string; lines: string[] } | null = null
  for (const [place, line] of text.split('\n').entries()) {
    const fence = /^```(.*)$/.exec(line)
    if (fence === null) {
      if (open === null) prose.push(line)
      else open.lines.push(line)
    } else if (open === null) {
      open = { line: place + 1, info: fence[1]!.trim(), lines: [] }
      prose.push('')
    } else {
      blocks.push(block(open))
      open = null
    }
  }
  if (open !== null) throw new Error(`line ${open.line}: a block that is not closed`)
  return { prose: prose.join('\n'), blocks }
}

function block({ line, info, lines }: { line: number; info: string; lines: string[] }): Block {
  const [language, ...reason] = info.split(' ')
  const isShell = language === 'sh'
  return {
    line,
    info,
    reason: isShell && reason.length > 0 ? reason.join(' ') : null,
    commands: isShell ? commandsOf(lines) : [],
  }
}

/** A command ends with its line, unless a quote is open, or `\` or `|` ends the line. */
export function commandsOf(lines: readonly string[]): Command[] {
  const commands: { text: string; shown: string }[] = []
  let text = ''
  for (const line of lines) {
    if (text === '' && line.startsWith('#')) {
      const last = commands.at(-1)
      if (last !== undefined) last.shown += line.slice(1)
      continue
    }
    text += (text === '' ? '' : '\n') + line
    const { code, isQuoteOpen } = withoutComment(text)
    if (isQuoteOpen || /[\\|]$/.test(code)) continue
    if (code.trim() !== '') commands.push({ text: code.trim(), shown: '' })
    text = ''
  }
  if (text !== '') throw new Error(`a command that does not end: ${text}`)
  return commands
}

function withoutComment(text: string): { code: string; isQuoteOpen: boolean } {
  let quote = ''
  for (let place = 0; place < text.length; place += 1) {
    const character = text[place]!
    if (quote !== '') quote = character === quote ? '' : quote
    else if (character === "'" || character === '"') quote = character
    else if (character === '#' && /^\s?$/.test(text[place - 1] ?? ''))
      return { code: text.slice(0, place).trimEnd(), isQuoteOpen: false }
  }
  return { code: text.trimEnd(), isQuoteOpen: quote !== '' }
}

/** All texts between single backticks. */
export const inlineCode = ({ prose }: Page): readonly string[] =>
  [...prose.matchAll(/`([^`\n]+)`/g)].map((found) => found[1]!)

/** Targets of links and images. */
export const links = ({ prose }: Page): readonly string[] =>
  [...prose.replaceAll(/`[^`\n]*`/g, 'x').matchAll(/\]\(([^)\s]+)\)/g)].map((found) => found[1]!)

/** The names that GitHub gives to the headings of a page. Links use them after `#`. */
export const anchors = ({ prose }: Page): ReadonlySet<string> =>
  new Set([...prose.matchAll(/^#+ (.+)$/gm)].map((found) => anchor(found[1]!)))

export const anchor = (heading: string): string =>
  heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}\s_-]/gu, '')
    .replaceAll(/\s/g, '-')
