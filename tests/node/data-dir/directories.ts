// Builds the directory of a state, copies it, and says what is in it.
//
// Each folder gets a file `was` with its first name. So the folder is recognised after any rename, and a
// deletion takes that file first.

import fs from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { FRAME } from '../../../client/contract/files/backup.ts'
import { ARCHIVES, expectedOf, unpack } from '../../released/releases.ts'
import { writeOldData } from '../legacy/first-release/old-data.ts'
import { EVENTS, EVENTS_OF_BACKUP, FOREIGN } from './states.ts'

const BASE = fs.mkdtempSync(path.join(fs.existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'sekali-'))
process.on('exit', () => fs.rmSync(BASE, { recursive: true, force: true }))

const MARKS = /^(catching-up|removed|restoring|\.restore-failed|\.?notes)$/
const UNMOUNTED = path.join(BASE, 'unmounted', 'folder')
/** In the place of a size. */
const [FOLDER, LINK] = [-1, -2]
const sample = (...names: string[]) => path.join(BASE, 'samples', ...names)
const newDirectory = () => fs.mkdtempSync(path.join(BASE, 'runs', 'n1-'))
const isRelease = (content: string) => ARCHIVES.some(({ release }) => release === content)

export function dropDirectories(): void {
  fs.rmSync(path.join(BASE, 'runs'), { recursive: true, force: true })
  fs.mkdirSync(path.join(BASE, 'runs'))
}

export async function writeSamples(start): Promise<void> {
  const event = (id: number) => ({ topic: 'a', event_id: `${id}` })
  const publish = async (url: string, from: number, to: number) => {
    const headers = { 'content-type': 'application/json' }
    for (let id = from; id < to; id += 1)
      await fetch(`${url}/publish`, { method: 'POST', headers, body: JSON.stringify(event(id)) })
  }
  const run = async (name: string, events: number, env, use?) => {
    const outcome = await start(sample(name), env, { use })
    if (outcome.events !== events) throw new Error(`no sample ${name}`, { cause: outcome })
  }
  await run('whole', EVENTS, {}, async (url) => {
    await publish(url, 0, EVENTS_OF_BACKUP)
    await saveBackup(url, sample('backup'))
    await publish(url, EVENTS_OF_BACKUP, EVENTS)
  })
  // An older checkout founds a cluster here, and has no use for this sample.
  await start(sample('unused'), { CLUSTER_SECRET: 's'.repeat(32) })
  const restore = { RESTORE_FROM: sample('backup') }
  await run('own', EVENTS, restore, (url) => publish(url, EVENTS_OF_BACKUP, EVENTS))
  await run('restored', EVENTS_OF_BACKUP, restore)
  fs.rmSync(sample('restored', 'state', 'scrubbed.json'))
  fs.cpSync(sample('own'), sample('broken'), { recursive: true })
  fs.rmSync(sample('broken', 'state', 'CURRENT'))
  const entries = Array.from({ length: EVENTS }, (_, id) => [event(id)])
  await writeOldData(sample('first'), { entries, checkpoint: EVENTS_OF_BACKUP, members: ['n1'] })
}

async function saveBackup(url: string, folder: string): Promise<void> {
  const bytes = Buffer.from(await (await fetch(`${url}/backup`)).arrayBuffer())
  let end = 0
  while (bytes[end + 8] === FRAME.events) end += 9 + bytes.readUInt32BE(end)
  fs.mkdirSync(folder)
  fs.writeFileSync(path.join(folder, `events-1-${EVENTS_OF_BACKUP}`), bytes.subarray(0, end))
  fs.writeFileSync(path.join(folder, `state-${EVENTS_OF_BACKUP}`), bytes.subarray(end))
}

export function build(state: string) {
  const [entries, settings] = state.split(/(?:^| )\+ /)
  const pairs = (text = '') => text.match(/\S+/g)?.map((word) => word.split('=')) ?? []
  const parts = pairs(`${entries} .notes`).map(([name, content = 'own']) => ({ name, content }))
  const dataDir = newDirectory()
  for (const { name, content } of parts) put(dataDir, name, content)
  const envFor = (directory: string) =>
    Object.fromEntries(
      pairs(settings).map(([name, value]) => {
        if (name === 'RESCUE') return [name, 'on']
        return [name, value ? path.join(directory, value) : sample('backup')]
      }),
    )
  const topOf = ({ name }) => name.split('/')[0]
  const isForeign = (part) => FOREIGN.test(topOf(part)) || part.content === 'unmounted'
  const hasEvents = (part) =>
    !MARKS.test(part.name) && !isForeign(part) && !/half|empty|restored|unused/.test(part.content)
  const release = parts.find(({ content }) => isRelease(content))?.content
  return {
    ...{ dataDir, envFor },
    isRelease: release !== undefined,
    events: release ? expectedOf(release).events : EVENTS,
    copies: parts.filter(hasEvents).map(({ name }) => name),
    foreign: parts.filter(isForeign).map(topOf),
  }
}

function put(dataDir: string, name: string, content: string): void {
  const target = path.join(dataDir, name)
  if (content === 'unmounted') {
    fs.symlinkSync(UNMOUNTED, target)
    return
  }
  if (MARKS.test(name)) {
    const store = /-(\w+)\.log/.exec(fs.readdirSync(sample('restored', 'log'))[0])[1]
    const hasText = /restor|notes/.test(name) && content !== 'empty'
    fs.writeFileSync(target, hasText ? store : '')
    return
  }
  fs.mkdirSync(target, { recursive: true })
  if (content === 'empty') return
  const part = path.basename(name).startsWith('log') ? 'log' : 'state'
  if (content === 'half') fs.writeFileSync(path.join(target, '000003.log'), 'half')
  else if (isRelease(content)) {
    const unpacked = newDirectory()
    unpack(content, 'store', unpacked)
    fs.renameSync(path.join(unpacked, 'n1', part), target)
  } else fs.cpSync(sample(content, part), target, { recursive: true })
  fs.writeFileSync(path.join(target, 'was'), name)
}

/** Path → size. */
export function filesIn(directory: string, within = ''): Record<string, number> {
  const files = {}
  for (const name of fs.readdirSync(path.join(directory, within)).sort()) {
    const file = path.join(within, name)
    const stat = fs.lstatSync(path.join(directory, file), { throwIfNoEntry: false })
    if (name === '.lock' || stat === undefined) continue
    files[file] = stat.isDirectory() ? FOLDER : stat.isSymbolicLink() ? LINK : stat.size
    if (stat.isDirectory()) Object.assign(files, filesIn(directory, file))
  }
  return files
}

/** LevelDB may compact meanwhile, so this tries until no file has changed. */
export function copyOf(directory: string): string {
  for (;;) {
    const copy = newDirectory()
    const files = filesIn(directory)
    try {
      for (const [file, size] of Object.entries(files)) {
        if (size === FOLDER) fs.mkdirSync(path.join(copy, file))
        else if (size === LINK) fs.symlinkSync(UNMOUNTED, path.join(copy, file))
        else fs.copyFileSync(path.join(directory, file), path.join(copy, file))
      }
    } catch (error) {
      if (error.code !== 'ENOENT') throw error
    }
    if (JSON.stringify(filesIn(directory)) === JSON.stringify(files)) return copy
  }
}

/** Each entry, with the name that it had at first if it is one of the state's folders. */
export function entriesIn(directory: string): { name: string; was?: string; shape: string }[] {
  const files = filesIn(directory)
  const isEntry = (file: string) => /^(first-release[^/]*\/)?[^/]+$/.test(file)
  return Object.keys(files)
    .filter(isEntry)
    .map((name) => {
      const tag = path.join(directory, name, 'was')
      const was = `${name}/was` in files ? fs.readFileSync(tag, 'utf8') : undefined
      const inside = Object.keys(files).filter((file) => file.startsWith(`${name}/`))
      const telling = inside.filter((file) => !/\d\.(ldb|log)$|MANIFEST|\.json$|LOG/.test(file))
      return { name, was, shape: `${name} ${was} ${files[name]} ${inside.length > 0} ${telling}` }
    })
}
