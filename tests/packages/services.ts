// What surrounds an application: PostgreSQL, and a proxy in front of the nodes. A test can break both.

import { execFile, execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, chownSync, mkdirSync } from 'node:fs'
import { createServer, request } from 'node:http'
import path from 'node:path'
import { promisify } from 'node:util'
import { program } from '../programs.ts'

export async function startPostgres(directory, port) {
  const data = path.join(directory, 'postgres')
  mkdirSync(data)
  const env = { PGHOST: '127.0.0.1', PGPORT: `${port}`, PGUSER: 'test', PGDATABASE: 'postgres' }
  const options = { cwd: data, env: { ...process.env, ...env, PGDATA: data } }
  if (process.getuid?.() === 0) {
    // PostgreSQL refuses to run as root.
    options.uid = Number(execFileSync('id', ['-u', 'postgres']))
    options.gid = Number(execFileSync('id', ['-g', 'postgres']))
    chmodSync(directory, 0o755)
    chownSync(data, options.uid, options.gid)
  }
  const run = (name, ...args) => promisify(execFile)(program(name, 'postgresql'), args, options)
  const control = (action) => run('pg_ctl', action, '-l', 'log', '-o', `-k ${data} -h 127.0.0.1`)
  await run('initdb', '-A', 'trust', '-U', 'test', '-E', 'UTF8', '--no-sync')
  await control('start')
  return {
    env: { ...env, DATABASE_URL: `postgres://test@127.0.0.1:${port}/postgres` },
    query: async (sql) => (await run('psql', '-XAtc', sql)).stdout.trim(),
    restart: () => control('restart'),
    stop: () => control('stop'),
  }
}

/** While `status` is set, it responds with that itself. Its clients discover no way around it. */
export async function startProxy(nodes) {
  const proxy = {
    status: null,
    refused: 0,
    url: '',
    close: () => server.close().closeAllConnections(),
  }
  let current = 0
  const server = createServer((incoming, response) => {
    const refuse = (status) => response.writeHead(status).end('the proxy has no backend')
    if (proxy.status !== null || incoming.url.startsWith('/cluster')) {
      proxy.refused += 1
      return refuse(proxy.status ?? 404)
    }
    const { method, headers, url } = incoming
    const chosen = current
    const outgoing = request(nodes[chosen] + url, { method, headers }, (answer) => {
      const { 'sekali-members': _, ...passed } = answer.headers
      answer
        .on('error', () => response.destroy())
        .pipe(response.writeHead(answer.statusCode, passed))
    })
    outgoing.on('error', () => {
      current = (chosen + 1) % nodes.length
      if (!response.headersSent) refuse(502)
    })
    response.on('close', () => outgoing.destroy())
    incoming.pipe(outgoing)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  proxy.url = `http://127.0.0.1:${server.address().port}`
  return proxy
}
