// Ledgers as files: what a publisher writes is what the ledger reads, also after the writer has died.

import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { Event } from '../../../../client/contract/api/event.ts'
import { SekaliError } from '../../../../client/errors.ts'
import type { Published } from '../../../../client/sdk/base/outcome.ts'
import { CommandError } from '../../../../cluster/commands/common/args.ts'
import { PublishLedger } from '../../../../cluster/commands/publish/ledger.ts'
import type { Verdict } from '../../../../cluster/verify/ledger/ledger.ts'
import { LedgerFile } from '../../../../cluster/verify/ledger/ledger-file.ts'
import { LEDGER_HEADER, LedgerReader } from '../../../../cluster/verify/ledger/lines.ts'

let directory: string
let file: string

beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'sekali-ledger-'))
  file = path.join(directory, 'ledger.ndjson')
})

afterEach(() => rmSync(directory, { recursive: true, force: true }))

const event = (id: string): Event => ({ topic: 't', event_id: id, payload: { id } })

const accepted = (id: string, position: number): Published => {
  return { topic: 't', event_id: id, outcome: 'accepted', position }
}

function verdict(): Verdict {
  const reader = new LedgerReader()
  for (const line of readFileSync(file, 'utf8').split('\n')) reader.read(line)
  return reader.ledger.verdict()
}

test('what a publisher was told comes back from its file', () => {
  const ledger = new PublishLedger(file, () => 5)
  const [stored, open, refused] = ['a', 'b', 'c'].map((id) => ledger.calling(event(id)))
  ledger.published(stored!, accepted('a', 1))
  ledger.failed(open!, new SekaliError('outcome_unknown', ''))
  ledger.failed(refused!, new SekaliError('no_leader', ''))
  ledger.close()

  expect(verdict()).toMatchObject({
    clean: true,
    acknowledged: 1,
    publishes: { accepted: 1, duplicate: 0, refused: 1, unknown: 1 },
  })
})

test('a duplicate may be our own copy only after a try without an answer', () => {
  const verdictOn = (extra: object) => {
    const ledger = new PublishLedger(file, () => 5)
    const duplicate = { ...accepted('a', 1), outcome: 'duplicate', ...extra } as const
    ledger.published(ledger.calling(event('a')), duplicate)
    ledger.close()
    const { clean } = verdict()
    rmSync(file)
    return clean
  }

  expect(verdictOn({ maybeOwn: true })).toBe(true)
  expect(verdictOn({})).toBe(false)
})

test('a second writer goes on where the first one died: the torn line is cut, its open call stays open', () => {
  const first = new PublishLedger(file, () => 1)
  first.calling(event('a'))
  first.close()
  appendFileSync(file, '{"return":2,"at":1,"no')

  const second = new PublishLedger(file, () => 2)
  second.published(second.calling(event('b')), accepted('b', 1))
  second.close()

  expect(verdict()).toMatchObject({
    clean: true,
    acknowledged: 1,
    publishes: { accepted: 1, unknown: 1 },
  })
})

test('a ledger that died within its first line begins anew', () => {
  writeFileSync(file, LEDGER_HEADER.slice(0, 4))

  new LedgerFile(file).close()

  expect(readFileSync(file, 'utf8')).toBe(`${LEDGER_HEADER}\n`)
})

test('a file that is no ledger is refused and left as it was', () => {
  writeFileSync(file, 'my only copy, without a newline')

  expect(() => new LedgerFile(file)).toThrow(CommandError)
  expect(readFileSync(file, 'utf8')).toBe('my only copy, without a newline')
})
