// The tables of limits show the values that the code has. Those of snapshots are in raft/README.md.

import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { LIMITS } from '../../node/config/limits.ts'

const ROOT = path.join(import.meta.dirname, '../..')
const KIB = 1024
const MIB = 1024 * KIB
const HOUR_MS = 3_600_000

/** Rows whose limits nobody can change, and the names of these limits in the code. */
const FIXED: Readonly<Record<string, string>> = {
  '`topic`, `event_id`, `source`': 'NAME_CODE_POINTS_MAX',
  'a row of CSV': 'CSV_ROW_BYTES_MAX',
  'the start of a CSV file in which its header is looked for': 'CSV_HEAD_BYTES_MAX',
  'rows of a CSV file among which its header is looked for': 'CSV_HEAD_ROWS_MAX',
  'levels of a payload': 'jsonDepthMax',
  'values in a JSON body, outside its events': 'JSON_VALUES_MAX',
  headers: 'HEADER_BYTES_MAX',
  'ids for `/seen`': 'SEEN_IDS_MAX',
  'ids for `/forget`': 'FORGET_IDS_MAX',
  'events in a page': 'PAGE_LIMIT_MAX',
  '`contains`, `where`': 'FILTERS_MAX',
  'characters of `q`': 'QUERY_LENGTH_MAX',
  'terms of `q`': 'QUERY_TERMS_MAX',
  'parentheses and negations within each other in `q`': 'QUERY_DEPTH_MAX',
  'a page of `sort=time`': 'TIME_PAGE_BYTES_MAX',
  'intervals of a histogram': 'HISTOGRAM_INTERVALS_MAX',
  'groups of a histogram': 'HISTOGRAM_GROUPS_MAX',
  'pairs of a group and a number in one event, if `by` and `of` name separate arrays':
    'REPEATED_NUMBERS_MAX',
  'paths with columns among 65,536 neighbouring events': 'COLUMN_PATHS_MAX',
  'paths with columns in one topic, among 65,536 neighbouring events': 'TOPIC_PATHS_MAX',
  'groups times intervals of a histogram': 'HISTOGRAM_CELLS_MAX',
  "characters of a group's value or pattern": 'GROUP_VALUE_LENGTH_MAX',
  'characters of `by`, `of`, `pattern`': 'FILTER_LENGTH_MAX',
  'topics of a scrape of `/metrics/search`': 'SCRAPE_TOPICS_MAX',
  'time for a scrape': 'SCRAPE_MS_MAX',
  'fields that `/fields` lists': 'FIELDS_LISTED_MAX',
  'values of one field in `/fields`': 'FIELD_VALUES_MAX',
  'a name or value that `/fields` lists': 'FIELD_TEXT_BYTES_MAX',
  'events that `/fields` counts': 'SAMPLE_EVENTS_MAX',
  'a download from the explorer': 'DOWNLOAD_BYTES_MAX',
  'peers that have dialled a node, and nodes that wait to be added': 'LINKS_MAX',
  'connections to `OPS_PORT`': 'OPS_CONNECTIONS_MAX',
  'file descriptors that clients cannot take': 'RESERVED_DESCRIPTORS_MAX',
  'backups that a node sends at once': 'BACKUPS_MAX',
  'pieces of a snapshot in flight to one node': 'WINDOW_PIECES_MAX',
  'a piece of a snapshot': 'SNAPSHOT_PIECE_BYTES_MAX',
  'retries for a piece, one in each election timeout': 'ASKS_UNANSWERED_MAX',
  'election timeouts for which a leader keeps a snapshot that nobody needs':
    'OFFER_IDLE_TIMEOUTS_MAX',
  'events by which packing or the purge may fall behind': 'BACKLOG_EVENTS_MAX',
  'events a second that a node still takes while a backlog of packing or the purge slows batches down':
    'THROTTLED_EVENTS_PER_SECOND_MIN',
  'pages that wait to be read': 'PAGES_WAITING_MAX',
  'long searches at once': 'SEARCHES_MAX',
  '`wait`, `wait_ms`, `wait_sec`': 'WAIT_MS_MAX',
  'all events of a log request, each with its resource': 'LOGS_UNFOLDED_BYTES_MAX',
  'scopes, or streams of Loki, with records in a log request': 'LOGS_SCOPES_MAX',
  'a pause in the body of a log request, or the commit of 256 KiB of its events':
    'LOGS_STALL_MS_MAX',
  'the lowest rate at which the body of a log request is sent': 'LOGS_BYTES_PER_SECOND_MIN',
  'time by which the body of a log request may fall behind that rate': 'LOGS_BEHIND_MS_MAX',
  'the start of a line in which its time is looked for': 'TIME_CHARACTERS_MAX',
  'the start of a line in which its level is looked for': 'LEVEL_CHARACTERS_MAX',
  'lines of a record that the shipper joins': 'RECORD_LINES_MAX',
  'fragments of one line of a container': 'FRAGMENTS_BYTES_MAX',
  'lines of other streams between two lines of a record': 'INTERRUPTION_LINES_MAX',
  "lines of an exception's message, before its first frame": 'MESSAGE_LINES_MAX',
  'bytes of a record that the shipper joins': 'JOINED_BYTES_MAX',
  'first lines of a pipe or a followed file that `--time-format` does not match':
    'LIVE_LINES_WITHOUT_TIME_MAX',
  'messages in one response': 'TAKE_MAX',
  'visibility timeout': 'VISIBILITY_SECONDS_MAX',
  'the wait of `RetryLater`': 'VISIBILITY_SECONDS_MAX',
  '`maxSeconds` or `graceSeconds` of a worker': 'HANDLER_SECONDS_MAX',
  'time for a handler to end after `graceSeconds`': 'WIND_DOWN_MS_MAX',
  'messages of one source in a fair group, in flight or awaiting a retry': 'BEGUN_PER_SOURCE_MAX',
  'waiting messages of all fair and ordered groups. A source with a backlog counts as 50 more':
    'PARKED_MAX',
  'messages of one state that `GET /queue/sources` reads, if the group has not loaded them by source':
    'SOURCES_READ_MAX',
  'memory for dead messages with their reasons, in all groups': 'REASONS_BYTES_MAX',
  'memory for dead messages, also without their reasons, in all groups': 'DEAD_BYTES_MAX',
  'memory for the notes of discarded messages, in all groups': 'DISCARDS_BYTES_MAX',
  '`payload_start` of a listed message': 'PREVIEW_BYTES_MAX',
  'topics of a group that are counted anew for each request': 'TOPICS_COUNTED_AT_ONCE_MAX',
  "age of a group's reused count": 'COUNT_AGE_MS_MAX',
  'consumer groups': 'GROUPS_MAX',
  '`delay_sec` of an event': 'DELAY_SECONDS_MAX',
  '`count` of a rate': 'RATE_COUNT_MAX',
  '`seconds` of a rate': 'RATE_SECONDS_MAX',
  'messages that were discarded or run early, and whose turn has not come yet, in all groups':
    'QUEUE_MARKS_MAX',
  'patterns in `GET /queue/reasons`': 'REASON_PATTERNS_MAX',
  'events that one `sekali queue replay` matches in a shard': 'REPLAYED_AT_ONCE_MAX',
  'topics of a shard, for `GET /queue/messages` with an id and a pattern': 'TOPICS_FOR_ID_MAX',
  'topics in which `GET /queue/messages` finds one id': 'EVENTS_OF_ID_MAX',
  'the name of a replay': 'REPLAY_NAME_LENGTH_MAX',
  'replayed positions that are remembered, in all groups': 'REPLAYED_POSITIONS_MAX',
  'messages of one group, in flight or awaiting a retry': 'UNFINISHED_PER_GROUP_MAX',
  'messages of all groups, in flight or awaiting a retry': 'QUEUE_BYTES_MAX',
  "time for the endpoint's response": 'PUSH_RESPONSE_MS_MAX',
  "what is read of the endpoint's response": 'PUSH_RESPONSE_BYTES_MAX',
  'time that a pusher holds a message without sending it': 'PUSH_HOLD_MS_MAX',
  '`Retry-After` of a 429 after which a pusher repeats the request once': 'PUSH_PAUSE_SECONDS_MAX',
  'secrets of a pusher': 'PUSH_SECRETS_MAX',
  '`--concurrency` of a pusher': 'PUSH_CONCURRENCY_MAX',
  '`ttl_ms` of a lock': 'LOCK_TTL_MS_MAX',
  'locked resources': 'LOCKED_RESOURCES_MAX',
  'locks of one client': 'LOCKS_OF_CLIENT_MAX',
  'clients that have one lock or wait for it': 'CLIENTS_OF_RESOURCE_MAX',
  'clients that wait, over all locks': 'WAITING_CLIENTS_MAX',
  'a cached value': 'CACHE_VALUE_BYTES_MAX',
  'all cached values and copies': 'CACHE_BYTES_MAX',
  '`fill_ms`': 'CACHE_FILL_MS_MAX',
  'replaced or deleted values whose `attempt_id` is remembered': 'REPLACED_WRITES_MAX',
  'programs with a copy of one key': 'COPIES_OF_KEY_MAX',
  'copies of cached values in all programs': 'COPIES_MAX',
  'sessions that have raised their epoch': 'SESSIONS_MAX',
  'voters and learners': 'MEMBERS_MAX',
  'node ids, with the removed ones': 'NODE_IDS_MAX',
  shards: 'SHARDS_MAX',
  'retention rules': 'RETENTION_RULES_MAX',
  'exceptions of a rule': 'RULE_EXCEPTIONS_MAX',
  'space for retention rules. A removed rule that had exceptions or expired ids keeps its space, because it still says which events are forgotten':
    'RETENTION_BYTES_MAX',
  'clients with rights': 'CLIENTS_MAX',
  hooks: 'HOOKS_MAX',
  'secrets of a hook': 'HOOK_SECRETS_MAX',
  'the signed time of a webhook': 'HOOK_SKEW_SECONDS_MAX',
  'time to upload the next 256 KiB of a webhook, while webhooks use all the memory that they may have (see "A node")':
    'HOOK_STALL_MS_MAX',
  'compressed bodies that wait to be unpacked': 'UNPACKING_WAITING_MAX',
  'compressed webhooks of more than 64 KiB that wait to be unpacked': 'HOOK_UNPACKING_MAX',
  'fields of a form that is signed field by field, as by Twilio': 'HOOK_FORM_FIELDS_MAX',
  'signatures in one header of a webhook': 'HOOK_SIGNATURES_MAX',
}

test('the table of limits shows what the code has', () => {
  const rows = ['docs/reference/api.md', 'raft/README.md'].flatMap((page) =>
    rowsOf(readFileSync(path.join(ROOT, page), 'utf8')),
  )
  const fixed = fixedLimits()
  const wrong = rows.filter(({ what, limit, setting }) => {
    const value = setting === undefined ? fixed.get(FIXED[what] ?? '') : settingValue(setting)
    return value !== amountOf(limit)
  })

  expect(wrong).toEqual([])
  const shown = rows.filter(({ setting }) => setting === undefined).map(({ what }) => what)
  expect(shown.sort()).toEqual(Object.keys(FIXED).sort())
})

function rowsOf(page: string) {
  const table = page.split('| what | limit | beyond it |')[1]!.split('\n\n')[0]!
  return [...table.matchAll(/^\| ([^|]+) \| (\d[^|]*) \|/gm)].map(([, what, limit]) => ({
    what: what!.replace(/\[([^\]]+)\]\([^)]+\)/, '$1'),
    limit: limit!,
    setting: /\(`([A-Z_]+)`\)/.exec(limit!)?.[1],
  }))
}

/** Sizes become bytes, and times milliseconds. */
function amountOf(limit: string): number {
  const [, digits, unit = ''] = /^([\d,]+)(?: (KiB|MiB|seconds?|hours?))?/.exec(limit)!
  const scale =
    { KiB: KIB, MiB: MIB, seconds: 1_000, second: 1_000, hours: HOUR_MS, hour: HOUR_MS }[unit] ?? 1
  return Number(digits!.replaceAll(',', '')) * scale
}

/** `BODY_BYTES_MAX` sets `bodyBytesMax`. */
function settingValue(setting: string): number {
  const name = setting.toLowerCase().replace(/_(.)/g, (_, letter: string) => letter.toUpperCase())
  return LIMITS[name as keyof typeof LIMITS][0]
}

/** The limits of nodes and requests, by their names, wherever the code has them. */
function fixedLimits(): Map<string, number> {
  const files = globSync(
    [
      '{node,client/contract,cluster/commands/input,cluster/commands/publish,cluster/commands/queue,cluster/shipper}/**/*.{ts,mjs}',
      'client/sdk/work/{work-options,worker,slots}.ts',
      'client/sdk/call/retry.ts',
      'raft/*.ts',
      'raft/transport/limits.ts',
    ],
    {
      cwd: ROOT,
    },
  )
  const text = files.map((file) => readFileSync(path.join(ROOT, file), 'utf8')).join('\n')
  const constant =
    /^(?:export )?const ([A-Z_]+_M(?:AX|IN)) = ([\d_]+(?: \* [\w ]+)*)$|^ {2}(jsonDepthMax): (\d+),$/gm
  return new Map(
    [...text.matchAll(constant)].map(([, name, value, depthName, depth]) => [
      name ?? depthName!,
      (value ?? depth!)
        .split(' * ')
        .map((factor) => ({ KIB, MIB })[factor] ?? Number(factor.replaceAll('_', '')))
        .reduce((product, factor) => product * factor, name?.includes('SECONDS') ? 1_000 : 1),
    ]),
  )
}
