// The rules of the house, as functions over the texts of the source files: which folder may import which,
// what the core must not even name, how long functions may be, and that each file says first what it is for.
//
// Judges texts only, so that layering.slow.test.ts can plant violations and see them caught. dependency-cruiser
// (42 more packages) does not see the import of a computed name, and the other rules need this parse anyway.

import path from 'node:path'
import ts from 'typescript'

/** Path from the root of the repository → text. */
export type Sources = ReadonlyMap<string, string>

export const FUNCTION_LINES_MAX = 70

/** The formatter keeps code within this width. In raft/, comments and messages keep it, too. */
const COLUMNS_MAX = 100

/**
 * Bottom up: a file may import from its own place and from earlier ones, so folders form no circle.
 * It belongs to the longest place that matches. CONTRIBUTING.md shows these lines.
 */
export const ORDER: Readonly<Record<string, string>> = {
  raft: 'core/ ports.ts log/ transport/ ./',
  client:
    'contract/ errors.ts sdk/platform/ sdk/base/ sdk/call/ sdk/edge/ sdk/publish/ sdk/outbox/ sdk/locks/ ' +
    'sdk/cache/ sdk/work/ sdk/push/ sdk/queue/ sdk/retention/ sdk/ sdk/recurring/ sdk/read/ sdk/shards/ sdk/target/ ./',
  'client/contract': './ logs/ query/ api/ files/',
  node: 'util/ data-dir/entries.ts leveldb/ machine/ config/ peers/ background/ front/ capabilities/ group/ data-dir/ legacy/first-release/ legacy/ assembly/ ./',
  'node/front': 'access/ admission/ metrics/ api.ts http/ ingest/',
  'node/capabilities':
    'backup/ locks/ events/ logs/ cache/ queue/ members/ operate/ retention/ hooks/ page/ ./',
  'node/data-dir': './ restore/',
  'node/machine':
    'digest-sum.ts erasures/ records/contract.ts formats/ records/ images.ts packs/ state-options.ts ids/ events/ search/ columns/ cold/ purge/ queries/ ./',
  'node/capabilities/queue': 'replicated/ local/ routes/ ./',
  'node/capabilities/page': 'common/ explorer/ jobs/ status/ ./',
  cluster:
    'commands.mjs node-flags.mjs node-version.mjs install-lock.mjs setup.mjs packaging/ commands/common/ commands/input/ ' +
    'shipper/ commands/compare/ commands/backup/ local/ verify/ledger/ commands/publish/ commands/search/ commands/forget/ commands/queue/ commands/init/ ' +
    'verify/chaos/ verify/bench/ verify/soak/ commands/ ./',
}

function placesIn(folder: string): string[] {
  return ORDER[folder]!.split(' ').flatMap((place) => {
    const inner = `${folder}/${place.slice(0, -1)}`
    return inner in ORDER ? placesIn(inner) : `${folder}/${place.replace('./', '')}`
  })
}

const PLACES = ['raft', 'client', 'node', 'cluster'].flatMap(placesIn)

const COMPUTED_NAME = 'a computed name'
const CONTRACT = ['client/contract/', 'client/errors.ts']

interface Reach {
  /** What it may import outside of its top-level folder. */
  readonly others?: readonly string[]
  /** 'node:' stands for all that comes with Node.js, 'dependencies' for those of package.json. */
  readonly packages: readonly string[]
}

const PROGRAM = ['node:', 'dependencies', COMPUTED_NAME]

/** By the longest folder that matches. */
const REACH: Readonly<Record<string, Reach>> = {
  'raft/core/': { packages: [] },
  'raft/': { packages: ['node:', 'dependencies'] },
  // The SDK runs in browsers, too. There, `#platform` and `#outbox` replace the two folders that need more.
  'client/': { packages: ['zod', '@noble/hashes', '#platform', '#outbox'] },
  'client/sdk/recurring/': { packages: ['zod', 'croner'] },
  'client/sdk/platform/': { packages: ['undici', 'node:'] },
  'client/sdk/outbox/': { packages: ['node:'] },
  'node/': { others: ['raft/', ...CONTRACT], packages: PROGRAM },
  'node/capabilities/queue/replicated/': { others: CONTRACT, packages: [] },
  // It starts nodes as processes.
  'cluster/': { others: ['client/'], packages: PROGRAM },
  'cluster/commands/publish/': { others: ['client/'], packages: [...PROGRAM, 'csv-parse'] },
  'cluster/commands/init/': {
    others: ['client/'],
    packages: [...PROGRAM, '@peculiar/x509', 'reflect-metadata'],
  },
  'cluster/packaging/': { packages: ['node:', 'rolldown', 'typescript'] },
}

/** Browsers load the files of these folders one by one, and a node serves no other modules. */
const PAGES = /^node\/capabilities\/page\/\w+\//
const SERVED =
  /^(?:node\/capabilities\/page\/\w+|client\/contract\/(?:api|logs|query))\/[\w-]+\.mjs$/

/** Every node must decide alike, so this folder sees nothing that belongs to one node alone. */
const REPLICATED = 'node/capabilities/queue/replicated/'
const FOR_REPLICATED = [
  REPLICATED,
  'node/util/',
  'node/machine/records/contract.ts',
  'node/machine/formats/',
  'node/legacy/replay-rules.ts',
]

/** It has a part for each layer, so every folder of the node may import it. */
const LEGACY = 'node/legacy/'

/** Clock, random, waiting and the outside world: the core is handed these or does without. */
const FORBIDDEN_IN_CORE: ReadonlySet<string> = new Set([
  'Date',
  'Intl',
  'setTimeout',
  'setInterval',
  'setImmediate',
  'queueMicrotask',
  'process',
  'performance',
  'Promise',
  'console',
  'crypto',
  'Buffer',
  'fetch',
  'require',
  'globalThis',
  'structuredClone',
  'eval',
])

/** One sentence for each broken rule; none: the house is in order. */
export function brokenRules(sources: Sources, dependencies: ReadonlySet<string>): string[] {
  const broken: string[] = []
  const imports = new Map<string, Import[]>()
  for (const [file, text] of sources) {
    broken.push(...formFaults(file, text))
    const source = ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true)
    const found = importsOf(source)
    imports.set(file, found)
    broken.push(...importFaults(file, found, sources, dependencies))
    if (isAmong(['raft/core/', REPLICATED], file)) broken.push(...coreFaults(file, source))
  }
  return [...broken, ...circles(imports)]
}

interface Import {
  readonly specifier: string
  /** Gone when the types are stripped. */
  readonly typeOnly: boolean
}

function formFaults(file: string, text: string): string[] {
  const faults: string[] = []
  const withoutShebang = text.replace(/^#!.*\n/, '')
  if (!withoutShebang.startsWith('// ')) faults.push(`${file} does not begin with a header comment`)
  if (file.startsWith('raft/'))
    for (const [place, line] of text.split('\n').entries())
      if (line.length > COLUMNS_MAX)
        faults.push(`${file}:${place + 1} is longer than ${COLUMNS_MAX} columns`)
  return faults
}

function importsOf(source: ts.SourceFile): Import[] {
  const found: Import[] = []
  const visit = (node: ts.Node): void => {
    if (ts.isImportDeclaration(node) && ts.isStringLiteral(node.moduleSpecifier)) {
      const typeOnly = node.importClause?.phaseModifier === ts.SyntaxKind.TypeKeyword
      found.push({ specifier: node.moduleSpecifier.text, typeOnly })
    } else if (ts.isExportDeclaration(node) && node.moduleSpecifier !== undefined) {
      const specifier = (node.moduleSpecifier as ts.StringLiteral).text
      found.push({ specifier, typeOnly: node.isTypeOnly })
    } else if (ts.isImportTypeNode(node) && ts.isLiteralTypeNode(node.argument)) {
      found.push({ specifier: textOf(node.argument.literal), typeOnly: true })
    } else if (ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword) {
      found.push({ specifier: textOf(node.arguments[0]), typeOnly: false })
    }
    ts.forEachChild(node, visit)
  }
  visit(source)
  return found
}

function textOf(node: ts.Node | undefined): string {
  return node !== undefined && ts.isStringLiteralLike(node) ? node.text : COMPUTED_NAME
}

function importFaults(
  file: string,
  imports: readonly Import[],
  sources: Sources,
  dependencies: ReadonlySet<string>,
): string[] {
  const place = longestAmong(PLACES, file)
  if (place === undefined) return []
  const hasOrderedFolders = PLACES.some((other) => other !== place && other.startsWith(place))
  if (hasOrderedFolders && file.slice(place.length).includes('/'))
    return [`${file} is in a folder that has no place in the order`]
  const { others = [], packages } = REACH[longestAmong(Object.keys(REACH), file)!]!
  const mayImport = (specifier: string): boolean => {
    const target = specifier.startsWith('.') ? resolved(file, specifier) : null
    if (PAGES.test(file) && !SERVED.test(target ?? '')) return false
    if (target === null) {
      const name = packageOf(specifier)
      return (
        packages.includes(name) || (packages.includes('dependencies') && dependencies.has(name))
      )
    }
    if (target.split('/')[0] !== file.split('/')[0]) return isAmong(others, target)
    if (place === REPLICATED) return isAmong(FOR_REPLICATED, target)
    if (target.startsWith(LEGACY)) return true
    const other = longestAmong(PLACES, target)!
    return PLACES.indexOf(other) <= PLACES.indexOf(place) && !isBehindDoor(file, target, sources)
  }
  return imports
    .filter(({ specifier }) => !mayImport(specifier))
    .map(({ specifier }) => (specifier.startsWith('.') ? resolved(file, specifier) : specifier))
    .map((target) => `${file} imports ${target}, which ${place} may not`)
}

/** To another capability, a folder of node/capabilities/ shows only its index.ts. */
function isBehindDoor(file: string, target: string, sources: Sources): boolean {
  const doorOf = (inside: string): string => `${inside.split('/', 3).join('/')}/index.ts`
  const [own, door] = [doorOf(file), doorOf(target)]
  const areCapabilities =
    file.startsWith('node/capabilities/') && sources.has(own) && sources.has(door)
  return areCapabilities && own !== door && target !== door
}

/** The functions of the source with more than FUNCTION_LINES_MAX lines, the longest first. */
export function longFunctions(sources: Sources): { at: string; lines: number }[] {
  const found: { at: string; lines: number }[] = []
  for (const [file, text] of sources) {
    if (file.startsWith('tests/')) continue
    const source = ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true)
    const lineOf = (position: number) => source.getLineAndCharacterOfPosition(position).line + 1
    const visit = (node: ts.Node): void => {
      const lines = ts.isFunctionLike(node) ? lineOf(node.end) - lineOf(node.getStart()) + 1 : 0
      if (lines > FUNCTION_LINES_MAX)
        found.push({ at: `${file}:${lineOf(node.getStart())}`, lines })
      ts.forEachChild(node, visit)
    }
    visit(source)
  }
  return found.sort((one, other) => other.lines - one.lines)
}

function longestAmong(places: readonly string[], file: string): string | undefined {
  return places
    .filter((place) => isAmong([place], file))
    .sort((one, other) => other.length - one.length)[0]
}

function coreFaults(file: string, source: ts.SourceFile): string[] {
  const faults: string[] = []
  const blame = (node: ts.Node, what: string): void => {
    const { line } = source.getLineAndCharacterOfPosition(node.getStart())
    faults.push(`${file}:${line + 1} names ${what}, which deterministic code must not know`)
  }
  const visit = (node: ts.Node): void => {
    if (ts.isIdentifier(node) && FORBIDDEN_IN_CORE.has(node.text)) blame(node, node.text)
    if (ts.isPropertyAccessExpression(node) && node.getText() === 'Math.random') {
      blame(node, 'Math.random')
    }
    if (node.kind === ts.SyntaxKind.AwaitKeyword || ts.isAwaitExpression(node)) blame(node, 'await')
    if (node.kind === ts.SyntaxKind.AsyncKeyword) blame(node, 'async')
    ts.forEachChild(node, visit)
  }
  visit(source)
  return faults
}

/**
 * Types count, too: of two files that know each other, neither can be read or moved alone. In the worlds of
 * tests, types may refer to each other.
 */
function circles(imports: ReadonlyMap<string, readonly Import[]>): string[] {
  const found: string[] = []
  const done = new Set<string>()
  const walk = (file: string, trail: readonly string[]): void => {
    const start = trail.indexOf(file)
    if (start !== -1) {
      found.push(`a circle of imports: ${[...trail.slice(start), file].join(' → ')}`)
      return
    }
    if (done.has(file)) return
    for (const { specifier, typeOnly } of imports.get(file) ?? []) {
      const counts = !typeOnly || !file.startsWith('tests/')
      if (counts && specifier.startsWith('.')) walk(resolved(file, specifier), [...trail, file])
    }
    done.add(file)
  }
  for (const file of imports.keys()) walk(file, [])
  return found
}

/** `places`: folders, which end with a slash, and files. */
function isAmong(places: readonly string[], file: string): boolean {
  return places.some((place) => (place.endsWith('/') ? file.startsWith(place) : file === place))
}

function resolved(file: string, specifier: string): string {
  return path.posix.join(path.posix.dirname(file), specifier)
}

/** `@scope/name`, `name`, or `node:` for all that comes with Node.js. */
function packageOf(specifier: string): string {
  if (specifier.startsWith('node:')) return 'node:'
  const parts = specifier.split('/')
  return parts.slice(0, specifier.startsWith('@') ? 2 : 1).join('/')
}
