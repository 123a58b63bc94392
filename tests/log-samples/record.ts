// Runs real programs with their default formats, and writes each line of their output to
// recorded/ZONE/NAME.txt, after the time at which it came and its stream.
//
//   node tests/log-samples/record.ts
//
// It needs root, and Debian's nginx, postgresql, default-jdk-headless and pip, and Go, in the PATH.

import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { leasePorts } from '../../cluster/local/ports.ts'

/** Between records, as in the programs, so that the time of a neighbour is a wrong time. */
const PAUSE_MS = 3_000
const AS_POSTGRES = 'setpriv --reuid=postgres --regid=postgres --clear-groups'

const cwd = mkdtempSync(path.join(tmpdir(), 'shop-'))
const ports = await leasePorts()
const envOf = (TZ: string) => ({ PATH: process.env.PATH, LANG: 'C.UTF-8', TZ })
const shell = (command: string, env = process.env) =>
  promisify(execFile)('bash', ['--norc', '-ec', command], { cwd, env })

try {
  cpSync(path.join(import.meta.dirname, 'programs'), cwd, { recursive: true })
  chmodSync(cwd, 0o755)
  await shell(`javac Shop.java; go build shop.go; echo open > index.html; install -d -o postgres db
    pip --python /usr/bin/python3 install --no-compile --target site-packages fastapi uvicorn`)
  for (const zone of ['UTC', 'America/Sao_Paulo', 'Asia/Jakarta', 'Europe/Berlin']) {
    const format = '%(asctime)s - %(name)s - %(levelname)s - %(message)s'
    await Promise.all([
      nginx(zone),
      postgres(zone),
      record(zone, 'python-timed', `/usr/bin/python3 shop.py '${format}'`),
      record(zone, 'java', 'java Shop'),
      ...['log', 'text', 'json'].map((kind) => record(zone, `go-${kind}`, `./shop ${kind}`)),
    ])
  }
  // No zone changes the output of these.
  await Promise.all([
    uvicorn(),
    record('UTC', 'python', '/usr/bin/python3 shop.py'),
    ...['text', 'json'].map((kind) => record('UTC', `node-${kind}`, `node shop.mjs ${kind}`)),
  ])
} finally {
  ports.release()
  rmSync(cwd, { recursive: true })
}

/** A server is stopped after `use`. Any other program ends by itself. */
async function record(zone: string, name: string, command: string, use?: () => Promise<void>) {
  const child = spawn('bash', ['--norc', '-c', `exec ${command}`], { cwd, env: envOf(zone) })
  const closed = once(child, 'close')
  let text = ''
  for (const stream of ['stdout', 'stderr'] as const) {
    createInterface(child[stream]).on('line', (line) => {
      text += `${new Date().toISOString()} ${stream} ${line.replaceAll(cwd, '/srv/shop')}\n`
    })
  }
  await use?.().finally(() => child.kill())
  await closed
  const folder = path.join(import.meta.dirname, 'recorded', zone)
  mkdirSync(folder, { recursive: true })
  writeFileSync(path.join(folder, `${name}.txt`), text)
}

async function visit(port: number): Promise<void> {
  for (const target of ['/', '/missing', '/pay -X POST']) {
    const retry = target === '/' ? '--retry 60 --retry-delay 1 --retry-connrefused' : ''
    await shell(`curl ${retry} http://127.0.0.1:${port}${target}`, envOf('UTC'))
    await sleep(PAUSE_MS)
  }
}

function nginx(zone: string) {
  const port = ports.spare()
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']
  writeFileSync(
    path.join(cwd, 'nginx.conf'),
    `daemon off; pid nginx.pid; error_log stderr; events {}
    http {
      access_log /dev/stdout; ${temporary.map((name) => `${name}_temp_path temporary;`).join(' ')}
      server {
        listen 127.0.0.1:${port}; root ${cwd};
        location /pay { proxy_pass http://127.0.0.1:${ports.spare()}; }
      }
    }`,
  )
  // It can open /dev/stdout if that is a pipe, but not the socket that Node.js passes.
  return record(zone, 'nginx', `nginx -p ${cwd} -c nginx.conf > >(cat)`, () => visit(port))
}

function uvicorn() {
  const port = ports.spare()
  const command = `env PYTHONPATH=site-packages /usr/bin/python3 -m uvicorn api:app --port ${port}`
  return record('UTC', 'uvicorn', command, () => visit(port))
}

async function postgres(zone: string) {
  const address = `-h 127.0.0.1 -p ${ports.spare()}`
  await shell(`${AS_POSTGRES} initdb --no-sync db/${zone}`, envOf(zone))
  const prefixOfDebian = "--log_line_prefix='%m [%p] %q%u@%d '"
  const command = `${AS_POSTGRES} postgres -D db/${zone} ${address} -k '' ${prefixOfDebian}`
  await record(zone, 'postgres', command, async () => {
    await shell(
      `timeout 60 sh -c 'until grep -qs ready db/${zone}/postmaster.pid; do sleep 1; done'`,
    )
    for (const options of [
      '-c "CREATE TABLE orders (id int PRIMARY KEY)" -c "INSERT INTO orders VALUES (7), (7)"',
      '-c "SELECT total(id)\nFROM orders\nWHERE id = 7"',
      '-c "SET log_min_duration_statement = 200" -c "SELECT pg_sleep(0.25)"',
      '-c COMMIT',
      '-d missing',
    ]) {
      await shell(`psql ${address} -U postgres ${options} || true`)
      await sleep(PAUSE_MS)
    }
  })
}
