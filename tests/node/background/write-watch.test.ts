// A process whose disk hangs is ended from a second thread.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'

const WATCH = JSON.stringify(
  new URL('../../../node/background/write-watch.ts', import.meta.url).href,
)

/** A process whose main thread does `work`, with a watch that waits at most 100 ms for a write. */
async function run(work: string) {
  const directory = await mkdtemp(join(tmpdir(), 'sekali-watch-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  const program = join(directory, 'program.mjs')
  await writeFile(
    program,
    `import { watchWrites } from ${WATCH}
    const block = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)
    const watch = watchWrites(100)
    ${work}`,
  )
  return spawn(process.execPath, [program])
}

test('ends a process whose main thread hangs in a write, and says why', async () => {
  const child = await run('watch.begin(); block()')
  const said = text(child.stderr)

  expect(await once(child, 'exit')).toEqual([null, 'SIGKILL'])
  expect(await said).toContain('the disk hangs')
})

test('leaves a process alone that hangs elsewhere, or that writes again and again', async () => {
  const child = await run(`
    for (let i = 0; i < 30; i++) { watch.begin(); block(5); watch.end() }
    block(300)`)

  expect(await once(child, 'exit')).toEqual([0, null])
})
