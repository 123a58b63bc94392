// The package sekali as a user gets it: installed into an empty project, from the tarball and by the URL of the
// repository, and used there.

import { execFileSync, spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, globSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished } from 'vitest'
import { leasePorts } from '../../cluster/local/ports.ts'
import { NODE_FLAGS } from '../../cluster/node-flags.mjs'
import { launchBrowser, openTab } from '../browser/browser.ts'
import { until } from '../cluster/follow-world.ts'
import { test } from '../fixture.ts'
import { IS_FULL, volume } from '../volume.ts'
import { Project, ROOT, tarball } from './project.ts'

const KILOBYTES_MAX = 44 * 1024

const project = new Project()
const sekali = project.program('sekali', 'cluster/sekali.mjs')
const OLD_NODE = project.program('node24', 'bin/node')

beforeAll(() => project.install(tarball('sekali'), 'node24@npm:node@24', 'npm@12'))

afterAll(() => project.remove())

/** npm 12 refuses git URLs and blocks install scripts, unless it is told otherwise. */
function installWithNpm12(into: Project, ...parameters: string[]): Promise<string> {
  const npm = project.program('npm', 'bin/npm-cli.js')
  const flags = ['--prefix', into.directory, '--no-audit', '--no-fund']
  return into.run(process.execPath, [npm, 'install', ...flags, ...parameters])
}

/** The program that the README shows to somebody who has nothing but this package. */
const FIRST_PROGRAM = `
  import { Sekali } from 'sekali'
  import { startCluster } from 'sekali/testing'

  const cluster = await startCluster()
  const sekali = new Sekali({ nodes: cluster.nodes })
  const order = { topic: 'orders', event_id: 'o-1', payload: { total: 42 } }
  console.log((await sekali.publish(order)).outcome, (await sekali.publish(order)).outcome)
  await sekali.close()
  await cluster.close()`

const manifestOf = (where: Project) =>
  JSON.parse(readFileSync(where.program('sekali', 'package.json'), 'utf8'))

// `npm publish --dry-run` does not check this.
test('it is not private, so a registry takes it', () => {
  expect(manifestOf(project)).not.toHaveProperty('private')
})

describe('alone in a project', () => {
  const alone = new Project()
  const filesOf = ({ directory }: Project) => {
    const cwd = path.join(directory, 'node_modules', 'sekali')
    const files = globSync('**/*', { cwd }).filter((file) =>
      statSync(path.join(cwd, file)).isFile(),
    )
    const digest = (file: string) =>
      createHash('sha256')
        .update(readFileSync(path.join(cwd, file)))
        .digest('base64url')
    return Object.fromEntries(files.sort().map((file) => [file, digest(file)]))
  }

  // npm packs the last commit. With changes that are not committed, the files differ.
  beforeAll(async () => {
    const page = readFileSync(path.join(ROOT, 'docs/operations/deployment.md'), 'utf8')
    const [, flags] = / npm install --prefix \S+ (.*?) ?git\+https:/m.exec(page)!
    const fromGit = [...flags!.split(' '), `git+file://${ROOT}`]
    await installWithNpm12(alone, ...volume([tarball('sekali')], fromGit))
  })
  afterAll(() => alone.remove())

  test.runIf(IS_FULL)('the URL of the repository brings the same files as the tarball', () => {
    expect(Object.keys(filesOf(alone)).length).toBeGreaterThan(50)
    // The tarball is for a registry, so its README has no relative links, and it is not private.
    const changed = { 'README.md': expect.any(String), 'package.json': expect.any(String) }
    expect(filesOf(alone)).toEqual({ ...filesOf(project), ...changed })
    expect(manifestOf(alone)).toMatchObject(manifestOf(project))
  })

  test('it is small, and brings no package that reports its installation, and no Node.js', async () => {
    const [kilobytes] = (await alone.run('du', ['-sk', 'node_modules'])).split('\t')
    const has = (name: string) => existsSync(path.join(alone.directory, 'node_modules', name))

    expect(Number(kilobytes)).toBeLessThan(KILOBYTES_MAX)
    expect(['classic-level', '@scarf/scarf', 'node', 'typescript'].map(has)).toEqual([
      true,
      false,
      false,
      false,
    ])
  })

  test('`sekali init` writes files that a node accepts, and the rules of the manual', async () => {
    const program = alone.program('sekali', 'cluster/sekali.mjs')
    const read = (...parts: string[]) => readFileSync(path.join(...parts), 'utf8')
    await alone.run(process.execPath, [program, 'init', 'production', '--hosts', 'a,b,c'])
    await alone.run(process.execPath, [program, 'init', 'production', '--renew'])
    const folder = path.join(alone.directory, 'production')

    const check = ['--env-file=settings', program, 'node', '--print-config']
    const config = execFileSync(process.execPath, check, { cwd: path.join(folder, 'n2') })

    expect(String(config)).toContain('https://b:8001')
    expect(read(folder, 'prometheus/sekali.rules.yml')).toBe(
      read(ROOT, 'docs/monitoring/sekali.rules.yml'),
    )
  })

  test('ten lines of code publish an event twice', async () => {
    alone.write('first.mjs', FIRST_PROGRAM)

    expect(await alone.run(process.execPath, ['first.mjs'])).toBe('accepted duplicate\n')
  })
})

test.runIf(IS_FULL)(
  'npm 12 installs the tarball without a flag, and a node needs no install script',
  async () => {
    const other = new Project()
    onTestFinished(() => other.remove())
    await installWithNpm12(other, tarball('sekali'))
    other.write('first.mjs', FIRST_PROGRAM)

    expect(await other.run(process.execPath, ['first.mjs'])).toBe('accepted duplicate\n')
  },
)

test('in an older Node.js, the commands and startCluster() say which version they need', async () => {
  project.write('first.mjs', FIRST_PROGRAM)

  const TOO_OLD = /sekali needs Node\.js 26\.15 or later, and this is v24/
  await expect(project.run(OLD_NODE, ['first.mjs'])).rejects.toThrow(TOO_OLD)
  await expect(project.run(OLD_NODE, [sekali, 'start'])).rejects.toThrow(TOO_OLD)
  await expect(project.run(OLD_NODE, [sekali, 'node'])).rejects.toThrow(TOO_OLD)
})

test('TypeScript, strict, finds the types of the client and of the cluster', async () => {
  project.write(
    'use.ts',
    `import { type Published, Sekali } from 'sekali'
    import { startCluster, type TestCluster } from 'sekali/testing'
    const cluster: TestCluster = await startCluster({ nodes: 3 })
    export const published: Published = await new Sekali({ nodes: cluster.nodes }).publish({ topic: 'a' })
    // @ts-expect-error: a cluster has one node or three
    void startCluster({ nodes: 2 })`,
  )
  const options = { strict: true, target: 'es2022', module: 'nodenext', noEmit: true, types: [] }
  const lib = ['es2024', 'dom', 'esnext.disposable']
  const compilerOptions = { ...options, lib }
  project.write('tsconfig.json', JSON.stringify({ compilerOptions, files: ['use.ts'] }))
  const tsc = path.join(ROOT, 'node_modules', '.bin', 'tsc')

  expect(await project.run(process.execPath, [tsc, '-p', '.'])).toBe('')
})

/** Each page with something that it shows only after all its scripts have run. */
const PAGES = {
  '/': 'text=logs.packaged',
  '/explore?topic=logs.**&since=all': 'text=a packaged line',
  '/jobs': 'text=There is no consumer group',
  '/docs': '.opblock',
  '/problems': 'a[href$="not-found"]',
  '/problems/not-found': 'h1',
}

async function loadEachPage(url: string): Promise<void> {
  await fetch(`${url}/v1/lines?topic=logs.packaged`, { method: 'POST', body: 'a packaged line\n' })
  const browser = await launchBrowser()
  onTestFinished(() => browser.close())
  const { page, complaints } = await openTab(browser)
  for (const [address, selector] of Object.entries(PAGES)) {
    await page.goto(url + address)
    expect(complaints, address).toEqual([])
    await page.locator(selector).filter({ visible: true }).first().waitFor()
  }
  expect(complaints).toEqual([])
}

describe.runIf(IS_FULL)('a command finds the others that it starts', () => {
  async function run(command: string): Promise<string> {
    const port = String((await leasePorts()).basePort)
    return project.run(process.execPath, [sekali, ...command.split(' '), '--base-port', port])
  }

  test('the soak its shipper', async () => {
    expect(await run('chaos --scenario soak --seconds 5 --rate 20')).toMatch(/^clean so far/m)
  })

  test('the benchmark its backup, and itself under delays', async () => {
    const output = await run('bench --mode backup --events 2000 --repeats 1 --sync-delay 1')

    expect(output).toMatch(/^backup/m)
  })
})

describe('its commands and its test cluster', () => {
  const isReady = (port: string) => () =>
    fetch(`http://127.0.0.1:${port}/readyz`).then(
      ({ ok }) => ok,
      () => false,
    )

  test('`sekali start` runs three nodes, which the other commands find', async () => {
    const port = String((await leasePorts()).basePort)
    const started = spawn(process.execPath, [sekali, 'start', '--base-port', port, '--fresh'], {
      cwd: project.directory,
      stdio: 'ignore',
    })
    const ended = new Promise((resolve) => started.once('exit', resolve))
    await until('a node is ready', isReady(port))

    const run = (...parameters: string[]) => project.run(process.execPath, [sekali, ...parameters])
    // So many that a node reads them on a thread, which is a file of its own.
    expect(await run('publish', '--events', '2000', '--duplicate', '0')).toMatch(
      /^accepted +2,000$/m,
    )
    writeFileSync(path.join(project.directory, 'a.csv'), 'id\n1\n')
    expect(await run('publish', 'a.csv', '--csv', '--topic', 'a', '--id-column', 'id')).toMatch(
      /^accepted +1$/m,
    )
    expect(await run('compare')).toContain('of 3 nodes')
    expect(await run('kill', 'leader')).toMatch(/^n[123] is killed/)

    started.kill('SIGINT')
    expect(await ended).toBe(0)
  })

  test('`sekali node` runs one node with the settings of its environment, and serves each page', async () => {
    const { basePort: port } = await leasePorts()
    const env = {
      NODE_ID: 'n1',
      PEERS: `n1=http://127.0.0.1:${port + 1_000}`,
      PORT: String(port),
      DATA_DIR: path.join(project.directory, 'node'),
    }
    const started = spawn(process.execPath, [sekali, 'node'], {
      cwd: project.directory,
      env: { ...process.env, ...env },
      stdio: 'ignore',
    })
    const ended = new Promise((resolve) => started.once('exit', resolve))
    onTestFinished(() => void started.kill('SIGKILL'))
    await until('the node is ready', isReady(env.PORT))

    await loadEachPage(`http://127.0.0.1:${port}`)
    const commandLine = execFileSync('ps', ['-ww', '-o', 'args=', '-p', String(started.pid)])
    expect(String(commandLine)).toContain(NODE_FLAGS.join(' '))

    started.kill('SIGTERM')
    expect(await ended).toBe(0)
  })
})
