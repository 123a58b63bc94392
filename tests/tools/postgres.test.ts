// The program of docs/queue.md that writes into PostgreSQL, against a real one: it is killed again and again, and
// each payment is booked once.

import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chownSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import postgres from 'postgres'
import { expect } from 'vitest'
import { groupsAnswerSchema } from '../../client/contract/api/queue.ts'
import { test } from '../fixture.ts'
import { ROOT, program as shown } from '../processes/docs/pages.ts'
import { volume } from '../volume.ts'
import { program } from './programs.ts'

const PAYMENTS = volume(1_000, 5_000)
const KILLS = volume(2, 8)

/** PostgreSQL refuses to run as root. */
function databaseUser(): { uid: number; gid: number } | Record<string, never> {
  if (process.getuid?.() !== 0) return {}
  const idOf = (kind: string) =>
    Number(execFileSync('id', [kind, 'postgres'], { encoding: 'utf8' }))
  return { uid: idOf('-u'), gid: idOf('-g') }
}

async function startDatabase(
  directory: string,
  port: number,
): Promise<{ url: string; process: ChildProcess }> {
  const user = databaseUser()
  const data = path.join(directory, 'postgres')
  mkdirSync(data)
  if (user.uid !== undefined) chownSync(data, user.uid, user.gid)
  const options = { ...user, cwd: data, stdio: 'ignore' } as const
  const initialize = ['-D', data, '-A', 'trust', '-U', 'test', '--no-sync']
  execFileSync(program('initdb', 'postgresql'), initialize, options)
  const serve = ['-D', data, '-k', data, '-h', '127.0.0.1', '-p', String(port)]
  const server = spawn(program('postgres', 'postgresql'), serve, options)
  return { url: `postgres://test@127.0.0.1:${port}/postgres`, process: server }
}

test('a worker that is killed again and again books each payment once', async ({
  cluster,
  sekali,
  directory,
}) => {
  execFileSync('chmod', ['755', directory])
  const database = await startDatabase(directory, cluster.ports.spare())
  const sql = postgres(database.url, { onnotice: () => {} })
  const file = path.join(directory, 'ledger.ts')
  writeFileSync(
    file,
    shown('docs/queue.md', 'ledger.ts').replace('http://127.0.0.1:8001', cluster.urls.join()),
  )
  symlinkSync(path.join(ROOT, 'node_modules'), path.join(directory, 'node_modules'))
  const env = { ...process.env, DATABASE_URL: database.url }
  const start = () =>
    spawn(process.execPath, [file], { env, stdio: ['ignore', 'ignore', 'inherit'] })
  const booked = async () => Number((await sql`SELECT count(*) FROM booked`)[0]!.count)
  try {
    while (!(await sql`SELECT 1`.then(Boolean, () => false))) await sleep(100)
    await sql`CREATE TABLE booked (key text PRIMARY KEY)`
    await sql`CREATE TABLE account (balance bigint)`
    await sql`INSERT INTO account VALUES (0)`
    await sekali.publish(
      Array.from({ length: PAYMENTS }, (_, number) => {
        return { topic: 'payments', event_id: `${number}`, payload: { amount: number } }
      }),
    )

    let worker = start()
    for (let kill = 1; kill <= KILLS; kill += 1) {
      const target = Math.min((await booked()) + 300, PAYMENTS)
      while ((await booked()) < target) await sleep(20)
      worker.kill('SIGKILL')
      await once(worker, 'exit')
      worker = start()
    }
    for (let left = 1; left > 0; await sleep(250)) {
      const answer = await fetch(`${cluster.urls[0]}/queue/groups?topic=payments&group=ledger`)
      const [group] = groupsAnswerSchema.parse(await answer.json()).groups
      left = group!.waiting + group!.held + group!.retrying
    }
    worker.kill('SIGKILL')

    const [account] = await sql`SELECT balance FROM account`
    expect(await booked()).toBe(PAYMENTS)
    expect(Number(account!.balance)).toBe((PAYMENTS * (PAYMENTS - 1)) / 2)
  } finally {
    await sql.end({ timeout: 1 })
    database.process.kill('SIGKILL')
    await once(database.process, 'exit')
  }
}, 300_000)
