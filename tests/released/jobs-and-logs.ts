// What the archives hold from log format 8 on, after the events of content.ts. It may not change either.

import { execFile } from 'node:child_process'
import { mkdtempSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { call } from './content.ts'

const JOBS = ['done', 'dead', 'replayed', 'waiting', 'discarded', 'due', 'early', 'scheduled']
/** In each topic. The erased ones fill a whole block, which is then packed. */
const LINES = 2_000
export const ERASED_LOGS = 'shipped.erased'

const queue = (url: string, route: string, body: object, method = 'POST') =>
  call(`${url}/queue/${route}`, JSON.stringify({ topic: 'jobs', ...body }), method)

/** Each id says what becomes of its job. */
export async function addJobs(url: string): Promise<void> {
  const take = async (id: string) => {
    await queue(url, 'publish', { id })
    return queue(url, 'consume', { wait_sec: 10 })
  }
  await queue(url, 'ack', { token: (await take('done')).token })
  const dead = await take('dead')
  await queue(url, 'nack', { token: dead.token, mode: 'dead', reason: 'no such customer' })
  const { token, messages } = await take('replayed')
  await queue(url, 'ack', { token })
  await queue(url, 'groups', { paused: true, rate: { count: 50, seconds: 1 } }, 'PUT')
  await queue(url, 'replay', { name: 'fix', positions: [messages[0].position] })
  await queue(url, 'publish', { id: 'waiting' })
  await queue(url, 'publish', { id: 'due', delay_sec: 1 })
  for (const id of ['discarded', 'early', 'scheduled'])
    await queue(url, 'publish', { id, run_at: '2100-01-01T00:00:00Z' })
  await queue(url, 'discard', { id: 'discarded' })
  await queue(url, 'redrive', { id: 'early', state: 'scheduled' })
}

export async function jobsOf(url: string) {
  const { groups } = await call(`${url}/queue/groups?topic=jobs`)
  const { paused, rate, scheduled, waiting, dead, forgotten } = groups[0]
  const messages = {}
  for (const id of JOBS) {
    const found = await call(`${url}/queue/messages?topic=jobs&id=${id}`)
    const { state, due_at, reason } = found.messages[0]
    messages[id] = { state, due_at, reason }
  }
  return { group: { paused, rate, scheduled, waiting, dead, forgotten }, messages }
}

/** Resumes the group, and returns the ids of all that it delivers. */
export async function takeJobs(url: string): Promise<string[]> {
  await queue(url, 'groups', { paused: false, rate: null }, 'PUT')
  const ids: string[] = []
  for (;;) {
    const { messages } = await queue(url, 'consume', { max: 100, visibility_timeout_sec: 3_600 })
    if (messages.length === 0) return ids.sort()
    ids.push(...messages.map(({ id }) => id))
  }
}

/** Runs the shipper of this code without a state, so that only the stored ids can show it duplicates. */
export async function shipLogs(url: string, code: string, directory: string): Promise<void> {
  const cwd = mkdtempSync(path.join(directory, 'shipper-'))
  const lines = Array.from({ length: LINES }, (_, number) => {
    const time = new Date(Date.UTC(2026, 0, 2) + 250 * number).toISOString()
    return `time=${time} level=error msg="payment ${number} failed"\n`
  })
  writeFileSync(path.join(cwd, 'app.log'), lines.join(''))
  const env = { ...process.env, SEKALI_SETUP: '1', SEKALI_NODES: url, XDG_STATE_HOME: cwd }
  const ship = [path.join(code, 'cluster/sekali.mjs'), 'ship', path.join(cwd, 'app.log'), '--once']
  for (const topic of [ERASED_LOGS, 'shipped.kept']) {
    const command = [...ship, '--topic', topic, '--file-id', 'app']
    await promisify(execFile)(process.execPath, command, { cwd, env })
  }
}
