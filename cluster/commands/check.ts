// `sekali check`: reads a ledger, in which a program has written what it published and which
// answers it got. Then it checks that every node stores these events.
//
// Exit code 0: every node does. Exit code 1: a node does not, or could not be read.

import { existsSync } from 'node:fs'
import type { Ledger } from '../verify/ledger/ledger.ts'
import { LedgerLineError, LedgerReader } from '../verify/ledger/lines.ts'
import { readBack } from '../verify/ledger/read-back.ts'
import { verdictLines } from '../verify/ledger/verdict-text.ts'
import {
  CommandError,
  decimalNumber,
  runCommand,
  UsageError,
  type ValuesOf,
} from './common/args.ts'
import { NodeClient } from './common/node-client.ts'
import { type Scope, scopeOf } from './common/shards.ts'
import { print, say } from './common/terminal.ts'
import { presentMembers } from './compare/members.ts'
import { openInput } from './input/file.ts'
import type { RawLine } from './input/lines.ts'
import { isJson, jsonOf, jsonRecords } from './input/records.ts'

const CUT = 'the last line of the ledger is incomplete and is ignored'

await runCommand('check', main)

async function main(values: ValuesOf<'check'>): Promise<number> {
  if (values.ledger === undefined) throw new UsageError('--ledger FILE is needed')
  const waitS = decimalNumber('--wait', values.wait ?? '10', { min: 0, max: 3_600 })
  // A mistake in the command line must not wait for the nodes.
  if (values.ledger !== '-' && !existsSync(values.ledger)) {
    throw new UsageError(`--ledger: there is no file ${values.ledger}`)
  }
  const scope = await scopeOf(values, { waitMs: 1_000 * waitS })
  const readers = readersOf(scope, values.exclusive)
  await readLedger(values.ledger, readers)

  let isClean = true
  for (const [place, { urls, name }] of scope.shards.entries()) {
    if (name !== null) print(name)
    const members = await presentMembers(urls, values.nodes !== undefined)
    if (!(await checkNodes(readers[place]!.ledger, members, 1_000 * waitS))) isClean = false
  }
  print(isClean ? 'PROVED' : 'DISPROVED')
  return isClean ? 0 : 1
}

/** Each shard has positions of its own, so it gets a ledger of its own events. */
function readersOf({ shards, map }: Scope, exclusive: boolean): LedgerReader[] {
  return shards.map(({ number }) => {
    const has = (topic: string) => (map.of(topic) ?? number) === number
    return new LedgerReader({ exclusive }, { has, isAlone: shards.length === 1 })
  })
}

async function checkNodes(
  ledger: Ledger,
  urls: readonly string[],
  waitMs: number,
): Promise<boolean> {
  const nodes = urls.map((url) => new NodeClient(url, { connections: 1 }))
  try {
    await readBack(ledger, nodes, waitMs)
  } finally {
    await Promise.all(nodes.map((node) => node.close()))
  }
  const verdict = ledger.verdict()
  print(...verdictLines(verdict, nodes.length))
  return verdict.clean
}

/** The last line may be cut, because the program crashed there. Then it is ignored. */
async function readLedger(path: string, readers: readonly LedgerReader[]): Promise<void> {
  const read = (line: string): void => {
    for (const reader of readers) reader.read(line)
  }
  try {
    const file = await openInput(path)
    let last: RawLine | null = null
    for await (const records of jsonRecords(file.text(), Number.POSITIVE_INFINITY)) {
      for (const record of records) {
        if (last !== null) read(jsonOf(last))
        last = record
      }
    }
    const end = last === null ? '' : jsonOf(last)
    if (isJson(end)) read(end)
    else if (end !== '') say(CUT)
  } catch (error) {
    if (!(error instanceof LedgerLineError || error instanceof CommandError)) throw error
    const place = error instanceof LedgerLineError ? `${path}, ` : ''
    throw new UsageError(`--ledger: ${place}${error.message}`)
  }
  if (readers[0]!.lines === 0) throw new UsageError(`--ledger: ${path} is empty`)
}
