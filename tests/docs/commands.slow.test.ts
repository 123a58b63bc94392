// Runs the commands of README and docs as a new user would: first npm start, then page after page. If a block cannot be
// run here, its first line says why. Then the test checks that its commands, options and files exist.

import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { Sekali } from '../../client/sekali.ts'
import { COMMANDS, helpText } from '../../cluster/commands.mjs'
import { leasePorts } from '../../cluster/local/ports.ts'
import { NEWEST_LOG_FORMAT } from '../../node/machine/formats/log-format.ts'
import { until } from '../cluster/follow-world.ts'
import { isEndless, isShown, isStart, rewritten, run, SCRIPTS, scriptOf } from './doc-shell.ts'
import { commandsOf, inlineCode, type Page, pages, parts, REASONS, ROOT } from './pages.ts'

const { basePort: BASE_PORT } = await leasePorts()
const PAGES = pages()
const runnable = ({ blocks }: Page) =>
  blocks.filter(
    ({ reason, commands }) => reason === null && commands.some((command) => !isStart(command)),
  )
/** Blocks that did what their page says. If another page has the same block, it is not run again. */
const DONE = new Set<string>()

describe('a cluster that npm start has started', () => {
  let directory: string
  let started: ChildProcess

  beforeAll(async () => {
    directory = mkdtempSync(path.join(tmpdir(), 'sekali-docs-'))
    const data = path.join(directory, 'data')
    started = spawn('npm', ['start', '--', '--base-port', `${BASE_PORT}`, '--data', data], {
      cwd: ROOT,
      detached: true,
      stdio: 'ignore',
    })
    await until('all nodes are ready', async () => {
      if (started.exitCode !== null) throw new Error(`npm start ended: ${started.exitCode}`)
      const ready = [0, 1, 2].map((place) =>
        fetch(`http://127.0.0.1:${BASE_PORT + place}/readyz`).then(
          ({ ok }) => ok,
          () => false,
        ),
      )
      return !(await Promise.all(ready)).includes(false)
    })
    // A new cluster is ready before it has raised its log format, which docs/operations/upgrades.md shows.
    await until('the cluster has the newest log format', async () => {
      const response = await fetch(`http://127.0.0.1:${BASE_PORT}/cluster`)
      return ((await response.json()) as { log_format: number }).log_format === NEWEST_LOG_FORMAT
    })
  })

  afterAll(async () => {
    const ended = new Promise((resolve) => started.once('exit', resolve))
    if (started.exitCode === null) process.kill(-started.pid!, 'SIGINT')
    await ended
    rmSync(directory, { recursive: true, force: true })
  })

  for (const page of PAGES.filter((each) => runnable(each).length > 0))
    test(`does what ${page.file} says`, async ({ signal }) => {
      const cwd = mkdtempSync(path.join(directory, 'page-'))
      // So the commands find the cluster, as they do beside `npm start`.
      symlinkSync(path.join(directory, 'data'), path.join(cwd, 'data'))
      for (const block of runnable(page)) {
        const commands = block.commands.filter((command) => !isStart(command))
        const shownBlock = JSON.stringify(commands)
        if (DONE.has(shownBlock)) continue
        const feeder = commands.some(isEndless) ? feed() : null
        const { code, printed, errors } = await run(commands, cwd, BASE_PORT, signal)
        await feeder?.stop()

        const where = `${page.file}:${block.line}`
        expect(code, `${where}\n${printed.join('\n')}\n${errors}`).toBe(0)
        for (const [place, { text, shown }] of commands.entries())
          expect(
            isShown(shown, printed[place]!),
            `${where}\n${text}\nshows ${shown}\nand printed ${printed[place]}`,
          ).toBe(true)
        DONE.add(shownBlock)
      }
    })
})

/** Publishes all the time, for commands that show new events. */
function feed(): { stop(): Promise<void> } {
  const sekali = new Sekali({ nodes: `http://127.0.0.1:${BASE_PORT}` })
  let goesOn = true
  const fed = (async () => {
    while (goesOn) await sekali.publish({ topic: 'orders.fed' })
  })()
  return {
    stop: async () => {
      goesOn = false
      await fed
      await sekali.close()
    },
  }
}

test('a block that is not run says why, with a reason that counts', () => {
  const reasons = PAGES.flatMap(({ blocks }) => blocks).map(({ reason }) => reason)
  const unknown = reasons.filter((reason) => reason !== null && !Object.hasOwn(REASONS, reason))

  expect(unknown).toEqual([])
  expect(PAGES.flatMap(runnable).length).toBeGreaterThan(20)
})

const NPM_RUN = /\bnpm (?:(start|test)\b|run (?:--silent )?([a-z]+(?::[a-z]+)?))([^|>]*)/g

/** Each use of our commands, in sentences and in all blocks, also in those that are not run. */
const uses = PAGES.flatMap((page) => {
  const texts = [
    ...page.blocks.flatMap(({ commands }) => commands.map(({ text }) => text)),
    ...inlineCode(page),
  ]
  return texts.flatMap((text) =>
    [...text.matchAll(NPM_RUN)].map(([, plain, named, rest]) => ({
      where: page.file,
      name: plain ?? named!,
      options: [...rest!.matchAll(/\s(--[a-z][a-z-]*)/g)].map((found) => found[1]!),
    })),
  )
})

test('every npm command that is named exists', () => {
  expect(uses.filter(({ name }) => SCRIPTS[name] === undefined)).toEqual([])
})

function optionsOf(name: string): ReadonlySet<string> {
  const command = Object.entries(COMMANDS).find(([known]) => known === name)?.[1]
  const script = scriptOf(name)
  if (command === undefined && script === null) return new Set()
  const help = command ? helpText(name, command) : readFileSync(path.join(ROOT, script!), 'utf8')
  return new Set(help.match(/--[a-z][a-z-]*/g))
}

test('every option that is named stands in the --help of its command', () => {
  const names = new Set(uses.filter(({ options }) => options.length > 0).map(({ name }) => name))
  const help = new Map([...names].map((name) => [name, optionsOf(name)]))
  const unknown = uses.flatMap(({ where, name, options }) =>
    options
      .filter((option) => option !== '--help' && !help.get(name)!.has(option))
      .map((option) => `${where}: npm run ${name} ${option}`),
  )

  expect(unknown).toEqual([])
})

test('sekali --help sets each command apart from its summary', () => {
  const help = execFileSync(process.execPath, [path.join(ROOT, 'cluster/sekali.mjs'), '--help'])
  const rows = [...`${help}`.matchAll(/^ {2}(\S+) {2,}(.+)$/gm)].map(([, ...row]) => row)

  expect(rows).toEqual(Object.entries(COMMANDS).map(([name, { summary }]) => [name, summary]))
})

test('every package that is named has the version of package.json', () => {
  const { version } = JSON.parse(readFileSync(path.join(ROOT, 'package.json'), 'utf8'))
  const named = PAGES.flatMap(({ text }) => [...text.matchAll(/-([\d.]+)\.tgz/g)])

  expect(new Set(named.map(([, found]) => found))).toEqual(new Set([version]))
})

/** The page shows the content of this file, and the reader creates it. */
const isShownBy = ({ blocks }: Page, name: string) =>
  blocks.some(({ info }) => info.endsWith(` ${name}`))

test('every file of the repository that is named exists', () => {
  const named = PAGES.flatMap((page) =>
    [
      ...page.blocks.flatMap(({ commands }) => commands.map(({ text }) => text)),
      ...inlineCode(page),
    ]
      .flatMap((text) => [
        ...text.matchAll(
          /(?<![\w/.:-])(?:docs|cluster|client|node|raft|tests)\/[\w./-]*\.(?:ts|mjs|js|py|md|yml|json|conf|html)\b/g,
        ),
      ])
      .map(([file]) => ({ where: page.file, file }))
      .filter(({ file }) => !isShownBy(page, path.basename(file))),
  )

  expect(named.length).toBeGreaterThan(3)
  expect(named.filter(({ file }) => !existsSync(path.join(ROOT, file)))).toEqual([])
})

describe('what the tests understand of a page', () => {
  test('a command ends with its line, or where its quotes and continuations do; comments below are its output', () => {
    const lines = ["a 'b", "c' \\", '  d   # why', '# {"x":', '#  1}', 'e |', '  f "#g"']

    expect(commandsOf(lines)).toEqual([
      { text: "a 'b\nc' \\\n  d", shown: ' {"x":  1}' },
      { text: 'e |\n  f "#g"', shown: '' },
    ])
    expect(() => commandsOf(["a 'b"])).toThrow('does not end')
    expect(() => parts('```sh\na')).toThrow('not closed')
  })

  test('ports are exchanged, and npm becomes what it runs', () => {
    expect(rewritten('curl localhost:8003/x', 9_000)).toBe('curl localhost:9002/x')
    expect(rewritten("npm run tail -- 'a' --json", 9_000)).toBe(
      `node ${ROOT}/cluster/sekali.mjs tail 'a' --json`,
    )
    expect(rewritten('npm run compare -- --nodes http://127.0.0.1:8001', 9_000)).toBe(
      `node ${ROOT}/cluster/sekali.mjs compare --nodes http://127.0.0.1:9000`,
    )
    expect(() => rewritten('npm run nothing', 9_000)).toThrow('nothing')
  })

  test('what is shown may differ in positions and white space, and where it says …', () => {
    expect(
      isShown('{"outcome":"accepted", "position":1}', '{"outcome":"accepted","position":77}'),
    ).toBe(true)
    expect(isShown('{"a":"…","b":2', '{"a":"long","b":2,"c":3}')).toBe(true)
    expect(isShown('{"outcome":"accepted"', '{"outcome":"duplicate"')).toBe(false)
    expect(isShown('"b":1 … "a":1', '{"a":1,"b":1}')).toBe(false)
  })
})
