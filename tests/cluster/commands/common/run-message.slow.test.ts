// What becomes of the processes that the command of `sekali work` has started.

import { spawn } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { runMessage } from '../../../../cluster/commands/common/run-message.ts'
import { isAlive, markOf } from '../../../../cluster/commands/common/running.ts'

const PATIENTLY = { timeout: 60_000 }

/** A command that leaves a process in the background, and then does `end`. */
function commandWith(end: string, first = '') {
  const directory = mkdtempSync(path.join(tmpdir(), 'sekali-message-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const file = path.join(directory, 'pid')
  const background = async () => {
    await vi.waitUntil(() => existsSync(file), PATIENTLY)
    const mark = markOf(Number(readFileSync(file, 'utf8')))
    const runs = () => isAlive(mark) && mark.startedTicks !== null
    onTestFinished(() => void (runs() && process.kill(mark.pid, 'SIGKILL')))
    return runs
  }
  return {
    command: `${first} sleep 600 >/dev/null & echo $! >${file}.new; mv ${file}.new ${file}; ${end}`,
    background,
  }
}

test('a lost message stops them all, also those that ignore SIGTERM', async () => {
  const { command, background } = commandWith('wait', "trap '' TERM;")
  const lost = new AbortController()
  const running = runMessage(command, '', lost.signal)
  const runs = await background()

  lost.abort(new Error('its time is over'))

  await expect(running).rejects.toThrow('its time is over')
  await vi.waitUntil(() => !runs(), PATIENTLY)
})

test('a failure stops them, and a success leaves them alone', async () => {
  const [good, bad] = [commandWith('cat >/dev/null'), commandWith('exit 3')]
  const { signal } = new AbortController()

  await runMessage(good.command, 'text', signal)
  await expect(runMessage(bad.command, '', signal)).rejects.toThrow('ended with code 3')

  const runs = await bad.background()
  await vi.waitUntil(() => !runs(), PATIENTLY)
  expect((await good.background())()).toBe(true)
})

test('they end when the worker is killed', async () => {
  const { command, background } = commandWith('wait')
  const module = new URL('../../../../cluster/commands/common/run-message.ts', import.meta.url)
  const program = `import('${module}').then((m) => m.runMessage(process.argv[1], '', new AbortController().signal))`
  const worker = spawn(process.execPath, ['-e', program, command], { stdio: 'ignore' })
  const runs = await background()
  expect(runs()).toBe(true)

  worker.kill('SIGKILL')

  await vi.waitUntil(() => !runs(), PATIENTLY)
})
