// What `sekali publish` and `sekali ship` do. It reads the options and the environment, and shows the progress.
// Exit code 0: everything is stored. Exit code 1: something is not stored, or nobody knows.

import { randomBytes } from 'node:crypto'
import { flushCompileCache } from 'node:module'
import { performance } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import { PREFER_FORGOTTEN } from '../../../client/contract/api/headers.ts'
import { textFault, topicFault } from '../../../client/contract/api/topic.ts'
import type { TimeOptions } from '../../../client/contract/logs/log-time.ts'
import { parseTimeFormat } from '../../../client/contract/logs/time-formats.ts'
import { isTimeZone, TimeZone, ZONE_FAULT } from '../../../client/contract/logs/time-zone.ts'
import { type Ports, systemPorts } from '../../../client/sdk/call/ports.ts'
import { Sekali, type SekaliOptions } from '../../../client/sekali.ts'
import { verdictsOf } from '../../shipper/files/verdicts.ts'
import type { DestinationOptions } from '../../shipper/lines/destination.ts'
import type { LineClient } from '../../shipper/lines/stored-lines.ts'
import { keepHeapSmall, keepLinesYoung } from '../../shipper/small-heap.ts'
import { decimalNumber, UsageError, type ValuesOf, wholeNumber } from '../common/args.ts'
import { grouped } from '../common/format.ts'
import { addressOf, Complaints, shardsOf, tokenOf } from '../common/nodes.ts'
import { PAYLOADS_AS_TEXT } from '../common/payload-text.ts'
import { Screen } from '../common/screen.ts'
import { listenForStop, type StopWish } from '../common/signals.ts'
import { linesOf, print, say } from '../common/terminal.ts'
import { Batching } from './batching.ts'
import { Display } from './display.ts'
import { dryRun } from './dry-run.ts'
import { csvInput, type Input, lineInput, ndjsonInput, untilStopped } from './input.ts'
import { PublishLedger } from './ledger.ts'
import { Patience } from './patience.ts'
import { finalTable } from './progress.ts'
import { Publisher, type Tally } from './publisher.ts'
import { syntheticEvents } from './synthetic.ts'

const INTERRUPTED = 130
const DEADLINE_S = 30
const DEADLINE_S_MAX = 86_400
const DIALECTS = ['spreadsheet', 'database', 'mysql-enclosed', 'plain'] as const
const UNCOMPARED =
  'of the duplicates may be conflicts, and so be discarded. A node tells that only to a client with the right read'
const DELETED =
  'of the duplicates are not stored, because their ids belong to deleted events. To store them, use another topic or other ids'

export type Options = ValuesOf<'publish'> &
  Pick<DestinationOptions, 'isShip' | 'exclude'> & { readonly follow?: boolean }

export async function publish(values: Options): Promise<number> {
  const { env } = process
  const shards = shardsOf(values.nodes ?? targetUrls(env))
  const rate = rateOf(values, env)
  tuneHeap(values)
  const deadlineS = deadlineOf(values)
  const stop = listenForStop(() => process.exit(INTERRUPTED))
  refuseMixture(values)
  if (values.follow && values.deadline === undefined) void stop.asked.then(endInTime)
  if (values['dry-run']) {
    const input = await openInput(values, env, stop, { sekali: null, tell: say })
    const code = await dryRun(input.source).finally(stop.release)
    say(...input.notes!())
    return code
  }

  const screen = new Screen(process.stderr)
  const complaints = new Complaints(shards.flat(), (text) => screen.print(text))
  const patience = new Patience(values, stop)
  const onResponse = (): void => {
    complaints.succeeded()
    patience.noteAdmitted()
  }
  const options: SekaliOptions = {
    ...addressOf(shards),
    token: tokenOf(),
    deadlineMs: 1_000 * deadlineS,
    ...PAYLOADS_AS_TEXT,
    // The lines of a file are stored in their order.
    inOrder: (values.lines ?? values.ndjson) !== undefined,
    ...complaints.options,
    onRetry: (retry) => {
      publisher.tally.retries += 1
      complaints.retrying(retry)
    },
  }
  const sekali = new Sekali(options, { ...portsFor(values), outlastsRefusal: patience.outlasts })
  const input = await openInput(values, env, stop, {
    sekali: notingLookups(sekali, onResponse),
    nodes: shards.join(';'),
    tell: (text) => screen.print(text),
  })
  const ledger = values.ledger === undefined ? null : new PublishLedger(values.ledger, Date.now)
  const isImport = values.csv || values.ndjson !== undefined
  const publisher = new Publisher({
    sekali: values.isShip ? new Batching(sekali, 1_000 * deadlineS) : sekali,
    ledger,
    failsOnConflict: isImport,
    now: () => performance.now(),
    sleep,
    onSend: ({ topic }) => patience.noteTopic(topic),
    onStored: onResponse,
    onFailure: (failure, isFile) => display.fail(failure, isFile),
  })
  const { tally } = publisher
  const display: Display = new Display(screen, tally, input)
  try {
    await publisher.run(input.source, rate)
  } finally {
    display.end()
    await sekali.close()
    ledger?.close()
    stop.release()
  }
  say(...(input.notes?.() ?? []))
  say(...notesOnDuplicates(tally, isImport))
  print(...linesOf(finalTable({ tally, elapsedMs: display.elapsedMs() })))
  if (tally.errors > 0) return 1
  return stop.isAsked() && !values.follow ? INTERRUPTED : 0
}

/** `ship` outlives the retention of its lines, so for it a deleted line is a shipped one. */
function portsFor({ ndjson, lines, isShip }: Options): Ports {
  const mustStoreAll = (ndjson ?? lines) !== undefined && !isShip
  return systemPorts({ prefer: mustStoreAll ? PREFER_FORGOTTEN : undefined })
}

function notesOnDuplicates({ uncompared, deleted }: Tally, isImport: boolean): string[] {
  return [
    ...(isImport && uncompared > 0 ? [`${grouped(uncompared)} ${UNCOMPARED}`] : []),
    ...(deleted > 0 ? [`${grouped(deleted)} ${DELETED}`] : []),
  ]
}

/** `ship --list`. It exits with 1 if a path or a file cannot be read. */
export async function listFiles(values: Options): Promise<number> {
  const { env } = process
  const { lines, complete, emptied } = values
  const nodes = shardsOf(values.nodes ?? targetUrls(env)).join(';')
  const rows = await verdictsOf(
    { paths: [...new Set(lines)], complete, emptied, startedMs: Date.now(), nowMs: Date.now },
    { ...destinationOf(values, env), nodes },
  )
  for (const { verdict, text } of rows) print(`${verdict.padEnd(8)}${text}`)
  return rows.some(({ verdict }) => verdict === 'error') ? 1 : 0
}

function tuneHeap(values: Options): void {
  if (values.follow) {
    // Node.js saves it at exit, which a follower may never reach. A start without it takes 12 MB more.
    flushCompileCache()
    keepHeapSmall()
  } else if (values.isShip) keepLinesYoung()
}

/** In seconds. A follower that gives up on a line goes on behind it, and the file may be gone before a restart. */
function deadlineOf({ deadline, follow }: Options): number {
  const usualS = String(follow ? DEADLINE_S_MAX : DEADLINE_S)
  return decimalNumber('--deadline', deadline ?? usualS, { min: 0.1, max: DEADLINE_S_MAX })
}

/** A lookup can be all that a command needs after an outage. */
function notingLookups(sekali: Sekali, onResponse: () => void): LineClient {
  return {
    publish: sekali.publish.bind(sekali),
    get: sekali.get.bind(sekali),
    eventsPages: sekali.eventsPages.bind(sekali),
    get history() {
      return sekali.history
    },
    async seen(ids, options) {
      const seen = await sekali.seen(ids, options)
      onResponse()
      return seen
    },
  }
}

/** A stop does not wait for the end of an outage. */
function endInTime(): void {
  const end = (): void => {
    say('some lines are not known to be stored; the next start sends them')
    process.exit(1)
  }
  setTimeout(end, 1_000 * DEADLINE_S).unref()
}

/** Unlike SEKALI_NODES, its URLs may end with the path of the request. */
function targetUrls(env: NodeJS.ProcessEnv): string | undefined {
  return env.SEKALI_NODES ? undefined : env.TARGET_URL?.replaceAll(/\/publish(?=,|$)/g, '')
}

async function openInput(
  values: Options,
  env: NodeJS.ProcessEnv,
  stop: StopWish,
  cluster: Pick<DestinationOptions, 'sekali' | 'nodes' | 'tell'>,
): Promise<Input> {
  if (values.ndjson !== undefined) return ndjsonInput(values.ndjson, stop)
  if (values.lines === undefined) return syntheticInput(values, env, stop)
  const options = { ...cluster, ...destinationOf(values, env) }
  if (values.csv) {
    const { topic, source } = options
    const idColumn = values['id-column']
    if (topic === null) throw new UsageError('--csv needs --topic NAME')
    if (!idColumn?.trim())
      throw new UsageError('--csv needs --id-column NAME, the column that identifies a row')
    const dialect = DIALECTS.find((name) => name === values.dialect)
    if (dialect !== values.dialect)
      throw new UsageError(`--dialect must be one of ${DIALECTS.join(', ')}`)
    return csvInput(
      values.lines[0]!,
      { topic, source, idColumn, dialect, tell: cluster.tell },
      stop,
    )
  }
  const { lines, follow = false, complete, emptied } = values
  const parsing = { isDryRun: values['dry-run'], times: values.parse ? timesOf(values) : undefined }
  return lineInput(
    { paths: [...new Set(lines)], follow, complete, emptied, ...parsing },
    options,
    stop,
  )
}

function destinationOf(values: Options, env: NodeJS.ProcessEnv) {
  const topic = values.topic ?? env.TOPIC ?? null
  if (topic !== null)
    refuseFault(values.topic === undefined ? 'TOPIC' : '--topic', topicFault(topic))
  const { isShip, exclude, source = '' } = values
  refuseFault('--source', textFault(source))
  return { isShip, exclude, topic, source, fileId: values['file-id'] ?? null }
}

function timesOf({ zone, 'time-format': written }: Options): TimeOptions {
  if (zone !== undefined && !isTimeZone(zone))
    throw new UsageError(`--zone ${JSON.stringify(zone)} ${ZONE_FAULT}`)
  const format = written === undefined ? undefined : parseTimeFormat(written)
  if (typeof format === 'string') throw new UsageError(`--time-format ${format}`)
  return { zone: new TimeZone(zone), isZoneGuessed: zone === undefined, format, nowMs: Date.now }
}

function syntheticInput(values: Options, env: NodeJS.ProcessEnv, stop: StopWish): Input {
  const events = wholeNumber('--events', values.events ?? '1000', { min: 0, max: 1e9 })
  const shareName = values.duplicate === undefined ? 'DUP_RATE' : '--duplicate'
  const share = values.duplicate ?? env.DUP_RATE ?? '0.2'
  const seed =
    values.seed === undefined
      ? randomBytes(6).readUIntBE(0, 6)
      : wholeNumber('--seed', values.seed, { min: 0, max: Number.MAX_SAFE_INTEGER })
  if (values.seed === undefined) say(`seed ${seed}`)
  const source = syntheticEvents({
    events,
    duplicateShare: decimalNumber(shareName, share, { min: 0, max: 1 }),
    topics: topicsOf(values, env),
    sources: wholeNumber('--sources', values.sources ?? '50', { min: 1, max: 1e6 }),
    seed,
    wallClock: Date.now,
  })
  return { source: untilStopped(source, stop), events, share: () => null }
}

/** If an option would have no effect, it is refused and not ignored. */
function refuseMixture(values: Options): void {
  refuseCsvMixture(values)
  const forLines = ['topic', 'source', 'file-id'] as const
  const forSynthetic = ['events', 'duplicate', 'topics', 'sources', 'seed'] as const
  const idle = [
    ...(values.lines === undefined ? forLines : forSynthetic),
    ...(values.ndjson === undefined ? [] : forSynthetic),
  ].find((name) => values[name] !== undefined)
  if (idle !== undefined) {
    const mode = values.lines ?? values.ndjson
    throw new UsageError(
      `--${idle} has no effect ${mode === undefined ? 'without --lines' : 'for events from a file'}`,
    )
  }
  if (values.parse && values.lines === undefined) throw new UsageError('--parse needs --lines')
  const forParse = (['zone', 'time-format', 'dry-run'] as const).find((name) => values[name])
  if (forParse !== undefined && !values.parse) throw new UsageError(`--${forParse} needs --parse`)
  if (values.emptied && (values.lines ?? ['-']).includes('-')) {
    throw new UsageError('--emptied needs --lines FILE')
  }
  if (values.complete && values.lines === undefined)
    throw new UsageError('--complete needs --lines FILE')
}

function refuseCsvMixture(values: Options): void {
  if (!values.csv) {
    const forCsv = (['id-column', 'dialect'] as const).find((name) => values[name] !== undefined)
    if (forCsv !== undefined) throw new UsageError(`--${forCsv} needs --csv`)
    return
  }
  if (values.lines === undefined)
    throw new UsageError('--csv needs one FILE, or - for standard input')
  const forLogs = [
    'parse',
    'zone',
    'time-format',
    'dry-run',
    'complete',
    'emptied',
    'file-id',
  ] as const
  const idle = forLogs.find((name) => values[name])
  if (idle !== undefined) throw new UsageError(`--${idle} has no effect with --csv`)
}

function topicsOf(values: Options, env: NodeJS.ProcessEnv): string[] {
  const text = values.topics ?? env.TOPIC ?? '8'
  const name = values.topics === undefined ? 'TOPIC' : '--topics'
  if (/^\d+$/.test(text)) {
    const count = wholeNumber(name, text, { min: 1, max: 100_000 })
    return Array.from({ length: count }, (_, place) => `topic-${place + 1}`)
  }
  const topics = text.split(',').map((topic) => topic.trim())
  for (const topic of topics) refuseFault(`${name}: ${JSON.stringify(topic)}`, topicFault(topic))
  return topics
}

function rateOf(values: Options, env: NodeJS.ProcessEnv): number | null {
  const text = values.rate ?? env.RATE_PER_SEC
  if (text === undefined) return null
  const name = values.rate === undefined ? 'RATE_PER_SEC' : '--rate'
  return decimalNumber(name, text, { min: 0.01, max: 1e7 })
}

function refuseFault(what: string, fault: string | null): void {
  if (fault !== null) throw new UsageError(`${what} ${fault}`)
}
