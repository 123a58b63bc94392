// Ends a command when the program that started it is gone.
//
// npm passes SIGTERM only to the shell that it runs a command in, and nothing after `kill -9`. So a
// command looks itself whether its npm still lives. Started without npm, for example with nohup, a
// command may outlive its shell.

import { readFileSync } from 'node:fs'
import { isAlive, markOf, statFieldsOf } from './running.ts'

const LOOK_MS = 500

/** Sends SIGTERM to this process when one of the programs that started it has ended. */
export function endWithStarter(): void {
  const end = (): void => void process.kill(process.pid, 'SIGTERM')
  // A program that has forked this one
  process.once('disconnect', end)
  process.channel?.unref()
  const starters = starterPids().map(markOf)
  if (starters.length === 0) return
  const looking = setInterval(() => {
    if (starters.every(isAlive)) return
    clearInterval(looking)
    end()
  }, LOOK_MS)
  looking.unref()
}

/** STARTER_PID names a program of ours that has spawned this command, and that npm may have started. */
function starterPids(): number[] {
  const { STARTER_PID, npm_lifecycle_event } = process.env
  const starters = STARTER_PID ? [Number(STARTER_PID)] : []
  if (npm_lifecycle_event === undefined) return starters
  const [launcher] = starters
  const parent = launcher === undefined ? process.ppid : parentOf(launcher)
  // On some systems, the shell is replaced by the command, and npm is the parent.
  const npm = parent !== null && isShellOfNpm(parent) ? parentOf(parent) : parent
  return npm === null ? starters : [...starters, npm]
}

/** Only Linux tells it. */
function parentOf(pid: number): number | null {
  const parent = statFieldsOf(pid)?.[1]
  return parent === undefined ? null : Number(parent)
}

/** npm runs `sh -c COMMAND`. Only Linux tells it, and only there the shell stays. */
function isShellOfNpm(pid: number): boolean {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0')[1] === '-c'
  } catch {
    return false
  }
}
