// Runs a program of docs/examples against a node that is hard to reach. The first event is stored, but its answer is
// lost. The second request is refused, and the third gets half of an answer. Only a program that retries correctly gets the
// answer "duplicate".

import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { describe, expect, onTestFinished, test } from 'vitest'
import { createApiServer } from '../../node/front/http/server.ts'
import { startNode, type TestNode } from '../node/harness.ts'
import { ROOT } from './pages.ts'

export interface Language {
  readonly name: string
  /** The program's name in docs/examples. */
  readonly file: string
  /** Runs the file that is named after it. */
  readonly command: readonly [runtime: string, ...args: string[]]
  /** Asks the runtime whether it is there. */
  readonly version: string
  /** Finds the statement that publishes, in a program that remembers its node. */
  readonly call?: RegExp
}

type Fault = 'answer lost' | 'answer cut' | 'refused'

const REFUSAL = 'HTTP/1.1 503 Service Unavailable\r\ncontent-length: 0\r\nconnection: close\r\n\r\n'

const run = promisify(execFile)

/** The tests of one language. If its runtime is not installed, they fail in CI. Elsewhere they are skipped, and their title says so. */
export async function describeLanguage({
  name,
  file,
  command,
  version,
  call,
}: Language): Promise<void> {
  const [runtime, ...args] = command
  const isMissing = await run(runtime, [version]).then(
    () => false,
    () => true,
  )
  if (isMissing && process.env.CI) throw new Error(`${runtime} is not installed`)
  const title = isMissing ? `${name} (skipped: ${runtime} is not installed)` : name

  describe.skipIf(isMissing)(title, () => {
    test('an event whose answer was lost is sent again, and is stored once', async () => {
      const node = await startNode()
      const url = await listen(node, ['answer lost', 'refused', 'answer cut'])

      const { stdout } = await run(runtime, [...args, written(file, url)])

      expect(stdout).toContain('duplicate')
      const { unique_processed, duplicate_dropped } = (await node.request('/stats')).body
      expect({ unique_processed, duplicate_dropped }).toEqual({
        unique_processed: 1,
        duplicate_dropped: 2,
      })
    })

    test('a wrong event is sent once, and the reason is shown', async () => {
      const node = await startNode()
      const url = await listen(node, [])
      const wrong = written(file, url, (code) => code.replace('orders', 'a..b'))

      const failed = await run(runtime, [...args, wrong]).catch((error: unknown) => error)

      expect(failed).toMatchObject({ stderr: expect.stringContaining('invalid_event') })
      expect((await node.request('/stats')).body.node.requests).toBe(1)
    })

    if (call === undefined) return
    test('the next call begins at the node that has worked', async () => {
      const [first, second] = [await startNode(), await startNode()]
      const [failsOnce, works] = [await listen(first, ['refused']), await listen(second, [])]
      const twice = (code: string) => code.replace(works, failsOnce).replace(call, '$&\n$&')

      await run(runtime, [...args, written(file, works, twice)])

      expect((await first.request('/stats')).body.received).toBe(0)
      expect((await second.request('/stats')).body.received).toBe(2)
    })
  })
}

/** Writes the program to a file, for a node at this address. Returns the path. */
function written(name: string, url: string, change = (code: string) => code): string {
  const directory = mkdtempSync(path.join(tmpdir(), 'sekali-language-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const file = path.join(directory, name)
  const code = readFileSync(path.join(ROOT, 'docs/examples', name), 'utf8')
  writeFileSync(file, change(withNodes(code, url)))
  return file
}

/** Replaces the addresses of the nodes. */
export const withNodes = (code: string, url: string): string =>
  code.replaceAll(/http:\/\/127\.0\.0\.1:800[123]/g, url)

/** Starts a node whose first connections fail, each with the next fault of the list. Returns its address. */
export async function listen(node: TestNode, faults: readonly Fault[]): Promise<string> {
  const api = createApiServer(node.api, node.app, 100)
  const apiPort = await api.listen('127.0.0.1', 0)
  const due = [...faults]
  const front = createServer((client) => {
    client.on('error', () => {})
    const fault = due.shift()
    if (fault === 'refused') client.once('data', () => client.end(REFUSAL))
    else passOn(client, connect(apiPort, '127.0.0.1'), fault)
  })
  front.listen(0, '127.0.0.1')
  await once(front, 'listening')
  onTestFinished(async () => {
    front.close()
    await api.close(0)
  })
  return `http://127.0.0.1:${(front.address() as AddressInfo).port}`
}

function passOn(client: Socket, api: Socket, fault: Fault | undefined): void {
  api.on('error', () => client.destroy())
  client.on('close', () => api.destroy())
  client.pipe(api)
  if (fault === undefined) api.pipe(client)
  else if (fault === 'answer cut') api.once('data', (answer) => client.end(answer.subarray(0, -10)))
  else api.once('data', () => client.destroy())
}
