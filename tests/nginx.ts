// Runs nginx with the configuration of the manual, until the test ends.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { onTestFinished, vi } from 'vitest'
import { program } from './programs.ts'

const EXAMPLE = path.join(import.meta.dirname, '../docs/examples/nginx.conf')

export async function startNginx(
  directory: string,
  port: number,
  urlOf: (node: number) => string,
): Promise<void> {
  const example = readFileSync(EXAMPLE, 'utf8')
    .replace('listen 80', `listen 127.0.0.1:${port}`)
    .replaceAll(/10\.0\.0\.(\d):8001/g, (_, n) => new URL(urlOf(Number(n))).host)
  const folders = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (name) => `${name}_temp_path ${name};`,
  )
  writeFileSync(
    path.join(directory, 'nginx.conf'),
    `daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
    http { access_log off; ${folders.join(' ')} ${example} }`,
  )
  const nginx = spawn(program('nginx', 'nginx'), ['-p', directory, '-c', 'nginx.conf'], {
    stdio: 'inherit',
  })
  const ended = once(nginx, 'close')
  onTestFinished(async () => {
    nginx.kill('SIGKILL')
    await ended
  })
  await vi.waitFor(() => fetch(`http://127.0.0.1:${port}/sekali/readyz`), 30_000)
}
