// `npm run example`: a temporary node, both workers, and some payments. A worker restarts when you save its file.

import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process'
import { watchFile } from 'node:fs'
import path from 'node:path'
import { startCluster } from 'sekali/testing'
import { sendPayments } from './provider.ts'

const here = (name: string): string => path.join(import.meta.dirname, name)

const venv = path.resolve('node_modules/.cache/example')
const python = path.join(venv, 'bin/python')
if (spawnSync(python, ['-c', 'import sekali']).status !== 0) {
  console.log('Installing the Python client, which needs Python 3.15 or later with venv.')
  execFileSync('python3', ['-m', 'venv', venv], { stdio: 'inherit' })
  execFileSync(python, ['-m', 'pip', 'install', '--quiet', '--editable', 'client/python'], {
    stdio: 'inherit',
  })
}

const [node] = (await startCluster({ env: { HOOKS_FILE: here('hooks.json') } })).nodes

function run(program: string, file: string): void {
  const start = (): ChildProcess =>
    spawn(program, [here(file)], { env: { ...process.env, SEKALI_NODES: node }, stdio: 'inherit' })
  let worker = start()
  process.on('exit', () => worker.kill())
  watchFile(here(file), { interval: 300 }, () => {
    worker.kill()
    worker = start()
    console.log(`${file} has restarted.`)
  })
}

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit())
run(python, 'billing.py')
run(process.execPath, 'mailer.ts')
await sendPayments(node)
console.log(`Open ${node}/jobs and find evt_123. Ctrl-C ends the example, and deletes its data.`)
