// Leases of ports, and that no test does without one.

import { once } from 'node:events'
import { globSync, readFileSync } from 'node:fs'
import { createServer } from 'node:net'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { leasePorts, portsOf } from '../../../cluster/local/ports.ts'

const TESTS = path.join(import.meta.dirname, '..', '..')

test('leases that are taken at once share no port, although nobody listens on those yet', async () => {
  const leases = await Promise.all(Array.from({ length: 20 }, leasePorts))
  onTestFinished(() => leases.forEach(({ release }) => void release()))

  const ports = leases.flatMap(({ basePort, spare }) => [
    ...portsOf(10, basePort + 30).flatMap(({ port, peerPort }) => [port, peerPort]),
    ...portsOf(10, basePort).flatMap(({ port, peerPort }) => [port, peerPort]),
    ...Array.from({ length: 18 }, spare),
  ])

  expect(new Set(ports).size).toBe(20 * 58)
  expect(() => leases[0].spare()).toThrow('no more spare ports')
  const server = createServer().listen(ports.at(-1), '127.0.0.1')
  await once(server, 'listening')
  server.close()
})

/** A number that is given the name of a port, or is listened on. */
const FIXED_PORT =
  /\b\w*(?:PORTS?|Port)\b['"]? ?[=:,] \[?['"`]?[1-3]\d_?\d{3}\b|\.listen\((?:\{ port: |'[\d.]+', )?[1-9]/

test('no test has a fixed port', () => {
  const planted = ['const BASE_PORT = 18_110', 'basePort: 18340', 'server.listen(8080)']
  planted.push("http.listen('127.0.0.1', 8080)")
  const lines = globSync('**/*.{ts,mjs}', { cwd: TESTS })
    .filter((file) => !file.endsWith(path.basename(import.meta.filename)))
    .flatMap((file) =>
      readFileSync(path.join(TESTS, file), 'utf8')
        .split('\n')
        .map((line) => `${file}: ${line}`),
    )

  expect([...planted, ...lines].filter((line) => FIXED_PORT.test(line))).toEqual(planted)
})
