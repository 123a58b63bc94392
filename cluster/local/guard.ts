// Ends processes, and deletes a temporary directory, when the program that started them is gone.
//
// A program that is killed cannot clean up. So a small shell waits until its standard input ends.
// The system closes that input when the program ends, in whatever way.

import { type ChildProcess, spawn } from 'node:child_process'
import type { Socket } from 'node:net'

/**
 * Each line on standard input replaces the list of process ids. A killed process may still finish a
 * write, so deleting the directory can take several attempts.
 */
const SCRIPT = `
trap '' HUP INT TERM
while read -r line; do pids=$line; done
[ -z "$pids" ] || kill -9 $pids
[ -z "$1" ] || for attempt in 1 2 3 4 5 6 7 8 9; do rm -rf -- "$1" && exit; sleep 0.1; done
` // only what every sh understands

export class Guard {
  readonly #shell: ChildProcess
  readonly #input: Socket
  readonly #act = (): void => void this.#input.end()

  /** `directory` is deleted, too. */
  constructor(directory = '') {
    this.#shell = spawn('/bin/sh', ['-c', SCRIPT, 'sekali-guard', directory], {
      // In a process group of its own, because whoever ends this program may end its whole group.
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
    })
    this.#input = this.#shell.stdin as Socket
    // Without a shell there is no guard, but the program works.
    this.#shell.on('error', () => {})
    this.#input.on('error', () => {})
    this.#shell.unref()
    this.#input.unref()
    // Test runners fork processes for the tests. If the runner is killed, these go on without it.
    process.once('disconnect', this.#act)
  }

  /** These processes end with this program, and no others. A negative id is a process group. */
  watch(pids: readonly number[]): void {
    this.#input.write(`${pids.join(' ')}\n`)
  }

  /** Nothing is ended or deleted any more. */
  close(): void {
    process.removeListener('disconnect', this.#act)
    this.#shell.kill('SIGKILL')
  }
}
