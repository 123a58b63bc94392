// What happened in a simulated cluster, as a table that a person can read: one line for each event, one column for each
// node. It shows elections, commits, crashes, and what the test did. Details that only matter when you look for a bug
// are left out; `npm run simulate -- --seed N --trace` prints those, too.

import type { Answer } from '../../../cluster/verify/ledger/history.ts'
import type { NodeId } from '../../../raft/core/types.ts'
import type { TraceLine } from './trace.ts'

const TIME_WIDTH = 8
const COLUMN_WIDTH = 27

/** Notes of the trace, and the same in words; $1 and $2 stand for what is in brackets. */
const SENTENCES: readonly (readonly [note: RegExp, words: string])[] = [
  [/^start life=1$/, 'starts'],
  [/^start /, 'starts again'],
  [/^preCandidate .*why=link closed/, 'lost the leader: pre-vote'],
  [/^preCandidate .*why=timeout/, 'hears no leader: pre-vote'],
  [/^preCandidate /, 'pre-vote again'],
  [/^candidate term=(\d+)/, 'asks for votes in term $1'],
  [/^vote term=(\d+) for=(\S+) granted=true/, 'votes for $2 in term $1'],
  [/^vote term=(\d+) for=(\S+) granted=false/, 'does not vote for $2'],
  [/^leader term=(\d+)/, 'IS THE LEADER of term $1'],
  [/^follower /, 'is a follower again'],
  [/^hears no majority/, 'hears no majority'],
  [/^transfer .*to=(\S+)/, 'hands over to $1'],
  [/^commit term=\d+ index=(\d+)/, 'entry $1 is committed'],
  [/^suffix overwritten/, 'replaces old entries'],
  [/^snapshot in force/, 'has got a snapshot'],
  [/^cleared/, 'may vote again'],
  [/^dies how=kill/, 'IS KILLED'],
  [/^dies how=power/, 'LOSES POWER'],
  [/^dies how=stop/, 'stops'],
  [/^process ends/, 'stops with an error'],
  [/^pause$/, 'IS PAUSED'],
  [/^resume$/, 'continues'],
]

/** Who does what the test itself does. Such a line goes across all columns. */
export const TEST = 'test'

/** What a client was told about the one event that it published. */
export function answerInWords(answer: Answer): string {
  if (answer.type === 'refused') return 'not stored'
  if (answer.type !== 'published') return 'unknown'
  return answer.outcomes
    .map((outcome) =>
      'position' in outcome ? `${outcome.type} at ${outcome.position}` : outcome.type,
    )
    .join('; ')
}

export function story(ids: readonly NodeId[], lines: readonly TraceLine[]): string {
  const head = ['ms'.padStart(TIME_WIDTH), ...ids.map(column)].join('  ').trimEnd()
  return [head, ...lines.flatMap((line) => lineOf(ids, line) ?? [])].join('\n')
}

function lineOf(ids: readonly NodeId[], { atUs, who, what }: TraceLine): string | null {
  const time = (atUs / 1_000).toFixed(1).padStart(TIME_WIDTH)
  if (who === TEST) return `${time}  --- ${what}`
  const sentence = SENTENCES.find(([note]) => note.test(what))
  if (sentence === undefined || !ids.includes(who)) return null
  const [note, words] = sentence
  const said = note.exec(what)![0].replace(note, words)
  return `${time}  ${ids.map((id) => column(id === who ? said : '')).join('  ')}`.trimEnd()
}

const column = (text: string): string => text.padEnd(COLUMN_WIDTH)
