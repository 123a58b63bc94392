// Runs the history with one failing call, restarts it as a supervisor would, and then once more to check it.

import { execFile, execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { constants } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { build } from 'rolldown'

export const KINDS = ['Raft log', 'write-ahead log', 'table', 'MANIFEST', 'other file']

/** A while outlasts a process, so that its recovery meets failures, too. */
export const MODES = {
  once: { FAIL_CALLS: 1, FAIL_ERRNO: constants.errno.EIO },
  'for a while': { FAIL_CALLS: 8, FAIL_ERRNO: constants.errno.ENOSPC },
}

const beside = (name) => path.join(import.meta.dirname, name)

/** The history is joined into one file, which starts faster. `edits` plant a bug in it. */
export async function prepare(directory, edits = []) {
  const library = path.join(directory, 'fail.so')
  execFileSync('cc', ['-shared', '-fPIC', '-o', library, beside('fail.c'), '-ldl'])
  const program = path.join(mkdtempSync(path.join(directory, 'program-')), 'history.mjs')
  const transform = (source, name) =>
    edits.reduce((text, { file, find, put }) => {
      if (!name.endsWith(file)) return text
      if (!text.includes(find)) throw new Error(`the plant does not fit ${file}`)
      return text.replace(find, put)
    }, source)
  const resolveId = (name) =>
    /^(level|msgpackr)$/.test(name) ? { id: import.meta.resolve(name), external: true } : null
  await build({
    input: beside('history.ts'),
    platform: 'node',
    plugins: [{ name: 'plant', transform, resolveId }],
    output: { file: program, keepNames: true, codeSplitting: false },
  })
  return (point) => run(point, { directory, library, program })
}

/** Rejects if something is lost, or a node does not start. Resolves with the number of calls of each kind. */
async function run({ kind, at, mode }, { directory, library, program }) {
  const own = mkdtempSync(path.join(directory, 'run-'))
  const data = path.join(own, 'data')
  const counters = path.join(own, 'counters')
  writeFileSync(counters, new Int32Array(KINDS.length + 1))
  const failing = {
    ...MODES[mode],
    LD_PRELOAD: library,
    FAIL_DIR: data,
    FAIL_COUNTERS: counters,
    FAIL_KIND: KINDS.indexOf(kind),
    FAIL_AT: at,
  }
  let story = ''
  let steps = 0
  let life = 0
  const reachesEnd = async (env) => {
    const { stdout, stderr, code, signal } = await promisify(execFile)(
      process.execPath,
      [program, data, steps, ++life],
      { env: { ...process.env, ...env }, timeout: 120_000 },
    ).catch((error) => error)
    steps += stdout.split('\n').length - 1
    story += `process ${life} ends after ${steps} steps:\n${stderr}`
    if (code === undefined) return true
    if (signal === 'SIGKILL' && env === failing && life <= failing.FAIL_CALLS) return false
    throw new Error(story)
  }
  try {
    while (!(await reachesEnd(failing)));
    await reachesEnd({})
    const counts = [...new Int32Array(new Uint8Array(readFileSync(counters)).buffer)]
    return { failed: counts.pop(), calls: counts }
  } finally {
    rmSync(own, { recursive: true })
  }
}
