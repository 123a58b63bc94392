// The reference has every setting of a node and every option of the TypeScript client.
// tests/python/test_manual.py does the same for Python, and monitoring.test.ts for the metrics.

import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { SENDER_FIELDS } from '../../client/contract/files/hook-sender.ts'
import { HOOK_KINDS } from '../../client/contract/files/hooks-file.ts'
import { CACHE_OPTIONS, GET_OPTIONS, SET_OPTIONS } from '../../client/sdk/cache/cache.ts'
import { CALL_OPTIONS } from '../../client/sdk/call/connection.ts'
import {
  COUNT_OPTIONS,
  EVENTS_OPTIONS,
  FIELDS_OPTIONS,
  HISTOGRAM_OPTIONS,
  SEKALI_OPTIONS,
} from '../../client/sdk/client-options.ts'
import { LOCK_OPTIONS } from '../../client/sdk/locks/locks.ts'
import { PUSH_OPTIONS } from '../../client/sdk/push/push-options.ts'
import {
  DISCARD_OPTIONS,
  LIST_OPTIONS,
  REDRIVE_OPTIONS,
  REMOVE_OPTIONS,
  REPLAY_OPTIONS,
  SET_UP_OPTIONS,
  SOURCES_OPTIONS,
} from '../../client/sdk/queue/queue-types.ts'
import { FOLLOW_OPTIONS } from '../../client/sdk/read/follow.ts'
import { RECUR_OPTIONS } from '../../client/sdk/recurring/recurring.ts'
import { SET_RULES_OPTIONS } from '../../client/sdk/retention/retention.ts'
import { settingsOf, WORK_OPTIONS } from '../../client/sdk/work/work-options.ts'
import { TOPIC_PUBLISH_OPTIONS } from '../../client/topic.ts'
import { DEFAULTS } from '../../node/capabilities/queue/replicated/ops.ts'
import { VARIABLES } from '../../node/config/variables.ts'
import { ROOT } from './pages.ts'

const read = (file: string) => readFileSync(path.join(ROOT, file), 'utf8')
const sectionOf = (file: string, heading: string) =>
  read(file).split(`\n## ${heading}\n`)[1]!.split('\n## ')[0]!
const optionsIn = (heading: string) =>
  defaultsIn(sectionOf('docs/reference/client-options.md', heading))

/** The default of each row that begins with a name, and ends with a default and a meaning. */
function defaultsIn(text: string): Record<string, string> {
  const rows = text.matchAll(/^\| `(\w+)` (?:\|[^|\n]+)?\| ([^|\n]+) \| [^|\n]+ \|$/gm)
  return Object.fromEntries(rows.map(([, name, shown]) => [name, plain(shown!)]))
}

const plain = (shown: string) =>
  shown
    .replaceAll(/`|;.*/g, '')
    .replace(/^(\d+) ([KM])iB$/, (_, count, unit) => `${count * 1024 ** (unit === 'K' ? 1 : 2)}`)

const asShown = (values: object) =>
  Object.fromEntries(
    Object.entries(values).map(([name, value]) => [name, [value].flat().join(', ') || 'none']),
  )

test('every kind of hook and every field of a sender is listed', () => {
  const page = read('docs/reference/hooks.md')
  const names = [...HOOK_KINDS, ...SENDER_FIELDS]

  expect(names.filter((name) => !page.includes(`\`${name}\``))).toEqual([])
})

test('every setting is listed with its default', () => {
  const listed = defaultsIn(read('docs/reference/settings.md'))

  expect(Object.keys(listed).sort()).toEqual(Object.keys(VARIABLES.shape).sort())
  expect(listed).toMatchObject(asShown(VARIABLES.omit({ NODE_ID: true, PEERS: true }).parse({})))
})

test.for<[heading: string, options: object, listedElsewhere?: object]>([
  ['The client', SEKALI_OPTIONS, {}],
  ['Publishing', TOPIC_PUBLISH_OPTIONS],
  ['Recurring jobs', RECUR_OPTIONS],
  ['Workers', WORK_OPTIONS, SET_UP_OPTIONS],
  ['Group settings', SET_UP_OPTIONS],
  [
    'Steering and listing jobs',
    {
      ...REDRIVE_OPTIONS,
      ...REPLAY_OPTIONS,
      ...REMOVE_OPTIONS,
      ...LIST_OPTIONS,
      ...DISCARD_OPTIONS,
      ...SOURCES_OPTIONS,
    },
  ],
  ['Reading', { ...EVENTS_OPTIONS, ...FOLLOW_OPTIONS }],
  ['Counting', { ...COUNT_OPTIONS, ...HISTOGRAM_OPTIONS, ...FIELDS_OPTIONS }, EVENTS_OPTIONS],
  ['Sending webhooks', PUSH_OPTIONS, WORK_OPTIONS],
  ['Locks', LOCK_OPTIONS],
  ['Cache', { ...CACHE_OPTIONS, ...GET_OPTIONS, ...SET_OPTIONS }],
  ['Retention', SET_RULES_OPTIONS],
])(
  '"%s" lists the options that the client accepts',
  ([heading, options, listedElsewhere = CALL_OPTIONS]) => {
    const own = Object.keys(options).filter((name) => !(name in listedElsewhere))

    expect(Object.keys(optionsIn(heading)).sort()).toEqual(own.sort())
  },
)

test('workers and groups have the listed defaults', () => {
  expect(optionsIn('Workers')).toMatchObject(asShown(settingsOf({})))
  expect(optionsIn('Group settings')).toMatchObject(asShown(DEFAULTS))
})

test('the code has every log line that the page on troubleshooting quotes', () => {
  const code = globSync('{node,client/sdk,cluster}/**/*.ts', { cwd: ROOT }).map(read).join('')
  const cells = sectionOf('docs/operations/troubleshooting.md', 'Log lines').match(
    /(?<=^\| `)[^|]+(?=` \|)/gm,
  )!

  expect(
    cells.flatMap((cell) => cell.split('`, `')).filter((text) => !code.includes(text)),
  ).toEqual([])
})
