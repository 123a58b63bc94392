// Builds what the npm packages hold: dist/sekali and dist/sekali-client.
//
// In a clone, Node.js runs TypeScript directly. Inside node_modules it refuses to do that, so a
// package has JavaScript. `npm run build` also packs both. npm itself starts this file wherever it
// packs the repository (prepare.mjs).

import { execFileSync } from 'node:child_process'
import { cpSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import ts from 'typescript'
import { COMMANDS } from '../commands.mjs'
import { bundle, nodeEntries } from './bundle.ts'
import { standalone } from './readme.ts'

const ROOT = path.join(import.meta.dirname, '..', '..')
const MODULES = path.join(ROOT, 'node_modules')
const PROGRAM = path.join(ROOT, 'dist', 'sekali')
const CLIENT = path.join(ROOT, 'dist', 'sekali-client')
/** The page /docs needs these files of Swagger UI, whose package reports each installation. */
const SWAGGER_UI = ['LICENSE', 'NOTICE', 'swagger-ui-bundle.js', 'swagger-ui.css']
/** Only the bundle has these libraries, because their packages take 5 MB. So it must bring their licences. */
const ONLY_BUNDLED = ['csv-parse', '@peculiar/*', 'asn1js', 'reflect-metadata', 'tslib', 'tsyringe']

const { version, license, dependencies } = readJson('package.json')

for (const directory of [PROGRAM, CLIENT]) rmSync(directory, { recursive: true, force: true })
buildClient()
await buildProgram()

function buildClient(): void {
  compile(
    [
      'client/index.ts',
      'client/sdk/platform/web.ts',
      'client/sdk/outbox/web.ts',
      // The pages load these, and the SDK imports only some of them.
      ...globSync('client/contract/**/*.mjs', { cwd: ROOT }),
    ],
    'client',
    CLIENT,
  )
  const readme = readFileSync(path.join(ROOT, 'client/README.md'), 'utf8')
  writeFileSync(path.join(CLIENT, 'README.md'), standalone(readme, 'client/README.md'))
  cpSync(path.join(ROOT, 'LICENSE'), path.join(CLIENT, 'LICENSE'))
  const needed = packagesImportedIn(CLIENT)
  writeJson(path.join(CLIENT, 'package.json'), {
    ...{ name: 'sekali-client', version, license },
    description: 'Publish events to a sekali cluster as often as you like: each is stored once.',
    // Its files end with .js now.
    ...JSON.parse(JSON.stringify(readJson('client/package.json')).replaceAll('.ts"', '.js"')),
    dependencies: Object.fromEntries(needed.map((each) => [each, dependencies[each]])),
  })
}

async function buildProgram(): Promise<void> {
  const commands = Object.keys(COMMANDS).filter((name) => name !== 'node')
  await bundle(
    [
      ...[...commands, 'common/starter'].map((name) => `cluster/commands/${name}.ts`),
      'cluster/testing.ts',
      ...['node/healthcheck.ts', ...nodeEntries()],
    ],
    PROGRAM,
  )
  // The client is not joined: it has other files for browsers.
  cpSync(CLIENT, path.join(PROGRAM, 'client'), { recursive: true })
  writeFileSync(path.join(PROGRAM, 'cluster/testing.d.ts'), typesOf('cluster/testing.ts'))
  for (const file of globSync('node/capabilities/page/*/*', { cwd: ROOT }))
    cpSync(path.join(ROOT, file), path.join(PROGRAM, file))
  for (const file of [
    'cluster/verify/bench/delays/delay.c',
    'cluster/verify/bench/delays/probe.mjs',
    'cluster/commands/init/install.sh',
    'cluster/commands/init/sekali.service',
    'docs/monitoring/sekali.rules.yml',
  ])
    cpSync(path.join(ROOT, file), path.join(PROGRAM, file))
  for (const file of SWAGGER_UI) {
    const source = path.join(ROOT, 'node_modules', 'swagger-ui-dist', file)
    cpSync(source, path.join(PROGRAM, 'node/front/http/pages/swagger-ui', file))
  }
  for (const file of globSync(`{${ONLY_BUNDLED.join()}}/LICENSE*`, { cwd: MODULES })) {
    const name = `${path.dirname(file).replace('/', '-')}.LICENSE`
    cpSync(path.join(MODULES, file), path.join(PROGRAM, 'cluster', 'commands', name))
  }
  writeJson(path.join(PROGRAM, 'package.json'), { version, type: 'module' })
}

/** The types of a file that takes none from other files. */
function typesOf(file: string): string {
  const { outputText, diagnostics = [] } = ts.transpileDeclaration(
    readFileSync(path.join(ROOT, file), 'utf8'),
    { fileName: file, reportDiagnostics: true, compilerOptions: { isolatedDeclarations: true } },
  )
  if (diagnostics.length > 0) throw new Error(JSON.stringify(diagnostics[0]?.messageText))
  return outputText
}

function compile(entries: readonly string[], from: string, target: string): void {
  const config = path.join(ROOT, 'dist', 'tsconfig.json')
  mkdirSync(target, { recursive: true })
  writeJson(config, {
    extends: '../tsconfig.json',
    compilerOptions: {
      ...{ noEmit: false, declaration: true, rewriteRelativeImportExtensions: true },
      ...{ rootDir: path.join(ROOT, from), outDir: target, incremental: false },
      stripInternal: true,
    },
    include: [],
    files: entries.map((file) => path.join(ROOT, file)),
  })
  const tsc = path.join(ROOT, 'node_modules', '.bin', 'tsc')
  execFileSync(process.execPath, [tsc, '-p', config], { stdio: 'inherit' })
  rmSync(config)
}

/** The npm packages that the built files import, sorted by name. */
function packagesImportedIn(directory: string): string[] {
  const files = globSync('**/*.js', { cwd: directory })
  const specifiers = files.flatMap((file) => {
    const text = readFileSync(path.join(directory, file), 'utf8')
    const found = text.matchAll(/(?:\bfrom|^import|\bimport\()\s*['"`]([^.'"`][^'"`]*)['"`]/gm)
    // The name of a package can have a scope: @noble/hashes.
    return [...found].map(([, specifier]) => /^(@[^/]+\/)?[^/]+/.exec(specifier!)![0])
  })
  return [...new Set(specifiers)].filter((name) => Object.hasOwn(dependencies, name)).sort()
}

function readJson(file: string) {
  return JSON.parse(readFileSync(path.join(ROOT, file), 'utf8'))
}

function writeJson(file: string, value: unknown): void {
  writeFileSync(file, `${JSON.stringify(value, null, 2)}\n`)
}
