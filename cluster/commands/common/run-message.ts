// Runs the command of `sekali work` for one message. Unless the command succeeds, all processes that
// it has started are stopped: another worker gets the message, and must not work beside them.

import { type ChildProcess, spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import { relay } from './terminal.ts'

/** If a command fails, the reason has so many characters: its status and a line of its standard error. */
const REASON_LENGTH = 200
/** The end of the standard error in which that line is sought. */
const KEPT_LENGTH = 8_192
/** Between SIGTERM and SIGKILL. */
const GRACE_SECONDS = 2

/**
 * The command gets a process group of its own, with a guard in it that reads descriptor 3. A line
 * dismisses the guard. At the end of the file it stops the group, so that also works if this process
 * is killed.
 */
const GUARDED = `(
  (trap '' TERM; read -r _ <&3 || { kill -TERM 0; sleep ${GRACE_SECONDS}; kill -KILL 0; }) >/dev/null 2>&1 &
)
exec /bin/sh -c "$0" 3<&-`

/** The command has died of a SIGTERM that came from elsewhere. */
export class Terminated extends Error {}

/**
 * Resolves when the command itself has ended with 0. It may leave a program behind in the background,
 * which still has the pipe of its standard error. Rejects with the text that it has written there, or
 * with the reason of the signal.
 */
export function runMessage(command: string, input: string, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted()
    const { child, stopAll, dismiss } = start(command)
    let errors = ''
    // Such a program does not keep this one alive.
    ;(child.stderr as Socket).unref()
    child.stderr!.setEncoding('utf8').on('data', (text: string) => {
      relay(text)
      errors = (errors + text).slice(-KEPT_LENGTH)
    })
    child.stdin!.on('error', () => {}) // the command may ignore its input
    child.stdin!.end(input)
    signal.addEventListener('abort', stopAll)
    child.on('error', reject)
    child.on('exit', (code, killedBy) => {
      signal.removeEventListener('abort', stopAll)
      if (code === 0 && (!signal.aborted || isStop(signal.reason))) return dismiss(resolve)
      stopAll()
      const status = `the command ended with ${killedBy ?? `code ${code}`}`
      const last = tellingLine(errors).slice(0, REASON_LENGTH - `${status}: `.length)
      const Failure = code === 143 || killedBy === 'SIGTERM' ? Terminated : Error
      const failure = new Failure(last === '' ? status : `${status}: ${last}`)
      reject(signal.aborted ? signal.reason : failure)
    })
  })
}

/** True for the reason with which a worker interrupts its handlers after its grace time. */
export function isStop(reason: unknown): boolean {
  return reason instanceof DOMException && reason.name === 'AbortError'
}

/** Stack traces indent their frames, and have their message before or after them. */
function tellingLine(errors: string): string {
  const lines = errors.trim().split(/[\r\n]+/)
  const isMessage = (line: string): boolean =>
    /^\S/.test(line) && /error|exception|panic|fatal/i.test(line)
  return lines.slice(lines.findLastIndex(isMessage)).join(' ').replaceAll(/\s+/g, ' ')
}

interface Started {
  readonly child: ChildProcess
  readonly stopAll: () => void
  readonly dismiss: (then: () => void) => void
}

function start(command: string): Started {
  if (process.platform === 'win32') {
    const child = spawn(command, { shell: true, stdio: ['pipe', 'inherit', 'pipe'] })
    return { child, stopAll: () => void child.kill(), dismiss: (then) => then() }
  }
  const child = spawn('/bin/sh', ['-c', GUARDED, command], {
    stdio: ['pipe', 'inherit', 'pipe', 'pipe'],
    detached: true,
  })
  const guard = child.stdio[3] as Socket
  guard.on('error', () => {}) // the command may have killed its whole group
  return {
    child,
    stopAll: () => void guard.destroy(),
    dismiss: (then) =>
      void guard.write('\n', () => {
        guard.destroy()
        then()
      }),
  }
}
