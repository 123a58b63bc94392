// The exception that a pattern names, in what Python, Node.js and Java really print.

import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { exceptionOf } from '../../client/contract/query/patterns.mjs'
import { directoryOfFile } from '../fixture.ts'
import { program, run } from '../programs.ts'

const directory = directoryOfFile()
const RUNTIMES = {
  py: program('python3', 'python3'),
  cjs: process.execPath,
  java: program('java', 'default-jdk-headless'),
}
const java = (body: string) =>
  `class Shop { static class Declined extends Exception {} public static void main(String[] a) throws Exception { ${body} } }`

test.each([
  ['py', 'KeyError', '{}["sku"]'],
  ['py', 'json.decoder.JSONDecodeError', 'import json\njson.loads("{")'],
  [
    'py',
    'ValueError',
    'try: 1 / 0\nexcept Exception as e: raise ValueError("two\\nDETAIL: lines") from e',
  ],
  [
    'py',
    'pay.<locals>.Declined',
    'def pay():\n  class Declined(Exception): pass\n  raise Declined\npay()',
  ],
  [
    'py',
    'KeyError',
    'import asyncio\nasync def pay(): {}[1]\nasync def main():\n  async with asyncio.TaskGroup() as g: g.create_task(pay())\nasyncio.run(main())',
  ],
  ['cjs', 'TypeError', 'null.price'],
  ['cjs', 'RangeError', 'Buffer.alloc(-1)'],
  ['cjs', 'Error', 'throw new Error("no price", { cause: new TypeError("x") })'],
  [
    'cjs',
    'Declined',
    'class Declined extends Error { name = "Declined" }\nconsole.error(new Declined("card 7"))',
  ],
  ['java', 'java.lang.NumberFormatException', java('Integer.parseInt("x");')],
  [
    'java',
    'java.io.IOException',
    java('new java.io.IOException("a", new Error()).printStackTrace();'),
  ],
  ['java', 'Shop$Declined', java('throw new Declined();')],
] as const)('a crash of a .%s file is a %s', async (ending, type, source) => {
  const file = path.join(directory, `shop.${ending}`)
  writeFileSync(file, source)

  const { output } = await run(RUNTIMES[ending], [file])

  for (const trace of [output, output.replaceAll('\n', '\r\n')]) {
    expect(exceptionOf({ line: `request failed\n${trace}` }), trace).toBe(type)
    expect(exceptionOf({ attributes: { 'exception.stacktrace': trace } }), trace).toBe(type)
  }
})
