// Go and the generated clients of docs/guides/clients.md, as they stand there. They are not in `npm test`, since Go compiles
// its library first and the generators come from PyPI and the Go module proxy.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { describeLanguage, listen, withNodes } from '../docs/language.ts'
import { pages, program as shown } from '../docs/pages.ts'
import { startNode } from '../node/harness.ts'
import { program, run } from '../programs.ts'
import { IS_FULL } from '../volume.ts'

const PAGE = 'docs/guides/clients.md'
/** Installing, generating and compiling. */
const GENERATED_MS = 600_000

await describeLanguage({
  name: 'Go',
  file: 'publish.go',
  command: ['go', 'run'],
  version: 'version',
  call: /publish\(`.+`\)/,
})

describe.runIf(IS_FULL)(
  'a client generated from /openapi.json publishes and reads',
  {
    timeout: GENERATED_MS,
  },
  () => {
    let directory: string

    beforeAll(() => {
      directory = mkdtempSync(path.join(tmpdir(), 'sekali-generated-'))
      return () => rmSync(directory, { recursive: true })
    })

    /** Runs the commands that the page shows for this program, and then the program. */
    async function generated(file: string, prepare: string, command: string): Promise<string> {
      const url = await listen(await startNode(), [])
      writeFileSync(path.join(directory, file), withNodes(shown(PAGE, file), url))
      const { blocks } = pages().find((page) => page.file === PAGE)!
      const place = blocks.findIndex(({ info }) => info.endsWith(file))
      const shell = blocks[place - 1]!.commands.map(({ text }) =>
        text.replace('localhost:8001', new URL(url).host),
      )

      // In one stream, the generator's warnings come before what the program prints.
      const script = ['set -e', 'exec 2>&1', prepare, ...shell, command].join('\n')
      const { code, output } = await run(program('bash', 'bash'), ['-c', script], {
        cwd: directory,
      })

      expect(code, output).toBe(0)
      return output
    }

    test('in Python', async () => {
      program('python3', 'python3-venv')

      const output = await generated(
        'generated.py',
        'python3 -m venv venv; export PATH="$PWD/venv/bin:$PATH"',
        'python3 generated.py',
      )

      // The generator knows no protobuf, NDJSON or text, and gives such a route only its JSON body.
      const ofOtherTypes =
        /WARNING parsing POST .*\s+Unsupported content type (application\/x-(protobuf|ndjson)|text\/plain)/g
      expect(output.replace(ofOtherTypes, '')).not.toContain('WARNING')
      expect(output).toMatch(/accepted\n1 \{'total': 42\}\n$/)
    })

    test('in Go', async () => {
      program('go', 'golang')

      const output = await generated('generated.go', 'go mod init example', 'go run .')

      expect(output).toMatch(/accepted\n1 map\[total:42\]\n/)
    })
  },
)
