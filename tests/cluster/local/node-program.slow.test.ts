// The file that runs a node in a clone (cluster/local/node-program.ts).

import { execFileSync, spawnSync } from 'node:child_process'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import {
  deleteOldBuilds,
  digestOfSources,
  nodeProgram,
} from '../../../cluster/local/node-program.ts'

const ROOT = path.join(import.meta.dirname, '..', '..', '..')

test('a node that is built from another folder finds its native packages, and has its threads', () => {
  const directory = path.join(ROOT, 'dist', 'clone', `test-${process.pid}`)
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  const run = (...args: string[]) =>
    execFileSync(process.execPath, args, { cwd: tmpdir(), encoding: 'utf8' })

  run(path.join(ROOT, 'cluster', 'packaging', 'bundle.ts'), directory)

  expect(run(path.join(directory, 'main.js'), '--help')).toContain('NODE_ID')
  for (const file of ['front/admission/reading-thread.js', 'front/ingest/read-publish.js'])
    expect(existsSync(path.join(directory, 'node', file))).toBe(true)
})

test('the build survives `npm ci`', () => {
  expect(path.relative(ROOT, nodeProgram())).toMatch(/^dist\/clone\/\w+\/main\.js$/)
})

test('an old build is deleted only when no program that has started nodes from it runs', () => {
  const builds = mkdtempSync(path.join(tmpdir(), 'sekali-builds-'))
  onTestFinished(() => rmSync(builds, { recursive: true }))
  for (const [name, pid] of Object.entries({
    running: process.pid,
    ended: spawnSync('true').pid,
  })) {
    mkdirSync(path.join(builds, name))
    writeFileSync(path.join(builds, name, `used-by-${pid}`), '')
  }

  deleteOldBuilds(builds, Date.now())
  expect(readdirSync(builds)).toEqual(['ended', 'running'])
  deleteOldBuilds(builds, Date.now() + 25 * 3_600_000)

  expect(readdirSync(builds)).toEqual(['running'])
  expect(readdirSync(path.dirname(nodeProgram()))).toContain(`used-by-${process.pid}`)
})

test('a build that vanishes meanwhile, or a plain file, does not stop the deletion of the others', () => {
  const builds = mkdtempSync(path.join(tmpdir(), 'sekali-builds-'))
  onTestFinished(() => rmSync(builds, { recursive: true }))
  symlinkSync(path.join(builds, 'deleted'), path.join(builds, 'listed'))
  writeFileSync(path.join(builds, '.DS_Store'), '')
  mkdirSync(path.join(builds, 'old'))

  deleteOldBuilds(builds, Date.now() + 25 * 3_600_000)

  expect(readdirSync(builds)).toEqual(['.DS_Store', 'listed'])
})

function emptyClone() {
  const root = mkdtempSync(path.join(tmpdir(), 'sekali-sources-'))
  onTestFinished(() => rmSync(root, { recursive: true, force: true }))
  for (const folder of ['raft', 'node', 'client', 'cluster/packaging'])
    mkdirSync(path.join(root, folder), { recursive: true })
  for (const file of ['client/query.mjs', 'cluster/packaging/bundle.ts', 'package-lock.json'])
    writeFileSync(path.join(root, file), '')
  return root
}

test('a change of a JavaScript module of the contract needs a new build', () => {
  const root = emptyClone()
  const before = digestOfSources(root)

  writeFileSync(path.join(root, 'client/query.mjs'), 'export {}')

  expect(digestOfSources(root)).not.toBe(before)
})

test('a clone that is moved needs a new build, but the lock of an editor does not', () => {
  const root = emptyClone()
  const before = digestOfSources(root)

  symlinkSync('ayu@host.123', path.join(root, 'node/.#main.ts'))
  expect(digestOfSources(root)).toBe(before)
  renameSync(root, `${root}-moved`)
  onTestFinished(() => rmSync(`${root}-moved`, { recursive: true }))

  expect(digestOfSources(`${root}-moved`)).not.toBe(before)
})
