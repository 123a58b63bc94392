// `sekali members`: shows the members, or adds or removes one and waits until the cluster is at rest.

import { setTimeout as sleep } from 'node:timers/promises'
import { type MemberChange, memberChangeSchema } from '../../client/contract/api/members.ts'
import { overviewSchema } from '../../client/contract/api/overview.ts'
import { type Cluster, clusterSchema } from '../../client/contract/api/state.ts'
import { SekaliError } from '../../client/errors.ts'
import { Connection } from '../../client/sdk/call/connection.ts'
import { systemPorts } from '../../client/sdk/call/ports.ts'
import { Tries } from '../../client/sdk/call/tries.ts'
import {
  CommandError,
  decimalNumber,
  runCommand,
  UsageError,
  type ValuesOf,
} from './common/args.ts'
import { CopyDisplay } from './common/copy-display.ts'
import {
  hasCaughtUp,
  isAtRest,
  isRetired,
  membersLine,
  removalWarning,
  successorNotice,
} from './common/member-text.ts'
import { Complaints, tokenOf } from './common/nodes.ts'
import { inEachShard } from './common/one-call.ts'
import { say } from './common/terminal.ts'

/** Short, because a mistyped id waits for all of it. */
const CONNECT_MS = 15_000
const REST_MS = 120_000
const POLL_MS = 200
const LEADER_MS = 1_000
/** A healthy successor is promoted sooner than this. */
const NOTICE_MS = 2_000
/** For finding another node when the one that responded last is about to exit. */
const EXIT_MS = 3_000

interface Change {
  readonly action: 'add' | 'remove'
  readonly id: string
  /** Null for the defaults. */
  readonly waitMs: number | null
}

type Print = (line: string) => void

const display = new CopyDisplay()

class Members {
  readonly #connection: Connection
  readonly #print: Print
  /** Of the call that changes the members, while it runs. */
  #tries: Tries | null = null

  constructor(nodes: readonly string[], print: Print) {
    const token = tokenOf()
    const complaints = new Complaints(nodes, say)
    const onRetry: Complaints['retrying'] = (retry) => {
      if (this.#tries === null) return
      const { cause } = retry
      // The SDK would repeat these, but every node says the same until an operator acts.
      const code = cause instanceof SekaliError ? cause.code : null
      if (code === 'limit_reached') throw cause
      complaints.retrying(retry)
    }
    this.#connection = new Connection(
      { ...complaints.options, nodes, token, onRetry },
      systemPorts(),
    )
    this.#print = (line) => {
      display.clear()
      print(line)
    }
  }

  async show(): Promise<void> {
    this.#print(membersLine(await this.#cluster()))
  }

  async change(change: Change): Promise<void> {
    const { action, id, waitMs } = change
    const { before, stored } = await this.#storeWhenPossible(change)
    const warning = action === 'remove' ? removalWarning(before, id) : null
    if (warning !== null) this.#print(warning)
    if (waitMs === 0) return this.show()

    const goesOn = `the change is stored, and the cluster goes on with it`
    let untilMs = performance.now() + (waitMs ?? REST_MS)
    let copiedTo = 0
    const noticeMs = performance.now() + NOTICE_MS
    let isTold = false
    let willExit = action === 'remove' && before.node_id === id && !stored.voters.includes(id)
    for (;;) {
      const cluster = await this.#cluster(willExit ? EXIT_MS : undefined).catch((error: Error) => {
        if (willExit) return null
        throw new CommandError(`${goesOn}; ask another node with --nodes: ${error.message}`)
      })
      if (cluster === null) {
        const open = 'ask another node with --nodes to confirm that the others are at rest'
        return this.#print(`${id} is no voter any more, and has gone; ${open}`)
      }
      const copy = cluster.members.find(({ node_id }) => node_id === id)?.copy
      if (copy !== undefined) {
        display.show(id, copy)
        // A copy takes as long as the store is large, so the default limits only the time without progress.
        if (waitMs === null && copy.position > copiedTo) untilMs = performance.now() + REST_MS
        copiedTo = copy.position
      }
      willExit = action === 'remove' && isRetired(cluster, id)
      const isDone =
        isAtRest(cluster, action, id, before.commit_index) &&
        (action === 'remove' || (await this.#hasCaughtUp(cluster, id, before.commit_index)))
      const isLate = performance.now() >= untilMs
      const notice = isDone ? null : successorNotice(cluster, id)
      if (notice !== null && !isTold && (isLate || performance.now() >= noticeMs)) {
        this.#print(notice)
        isTold = true
      }
      if (isDone || isLate) {
        this.#print(membersLine(cluster))
        if (isDone) return
        throw new CommandError(`not yet at rest; ${goesOn}. Repeat the command to wait again`)
      }
      await sleep(POLL_MS)
    }
  }

  async close(): Promise<void> {
    await this.#connection.close()
    this.#connection.ports.transport.close()
  }

  /** Waits for the node. Also returns the cluster as it was before. */
  async #storeWhenPossible(change: Change): Promise<{ before: Cluster; stored: MemberChange }> {
    const untilMs = performance.now() + (change.waitMs ?? CONNECT_MS)
    const before = await this.#cluster()
    for (let isTold = false; ; isTold = true) {
      try {
        return { before, stored: await this.#store(change) }
      } catch (error) {
        if (!(error instanceof SekaliError) || error.code !== 'not_connected') throw error
        // With a field, the node is connected and has a wrong setting.
        if (error.facts.field !== undefined || performance.now() >= untilMs) throw error
        if (!isTold) say(`waiting for ${change.id} to connect`)
      }
      await sleep(POLL_MS)
    }
  }

  async #store({ action, id }: Change): Promise<MemberChange> {
    const request =
      `${action === 'add' ? 'PUT' : 'DELETE'} /members/${encodeURIComponent(id)}` as const
    this.#tries = new Tries()
    try {
      return await this.#connection.ask(request, memberChangeSchema, { tries: this.#tries })
    } catch (error) {
      if (!(error instanceof SekaliError) || error.code !== 'outcome_unknown') throw error
      throw new CommandError('the change may or may not be stored; repeat the command')
    } finally {
      this.#tries = null
    }
  }

  /** In GET /cluster, only the leader knows that. Every node has the learner's own report. */
  async #hasCaughtUp(cluster: Cluster, id: string, commitIndex: number): Promise<boolean> {
    const member = cluster.members.find(({ node_id }) => node_id === id)
    if (cluster.role === 'leader' || member?.membership !== 'learner') return true
    try {
      const overview = await this.#connection.ask('GET /overview', overviewSchema, {})
      return hasCaughtUp(overview, id, commitIndex)
    } catch (error) {
      if (!(error instanceof SekaliError) || error.code !== 'forbidden') throw error
      const needs = 'waiting for that needs the leader in --nodes, or the right "observe"'
      this.#print(`${id} is added, but may not have caught up; ${needs}`)
      return true
    }
  }

  /** From the leader if it can be reached, because only it knows how far a learner is. */
  async #cluster(deadlineMs?: number): Promise<Cluster> {
    const connection = this.#connection
    const first = connection.span(deadlineMs === undefined ? {} : { deadlineMs })
    const any = await connection.ask('GET /cluster', clusterSchema, { span: first })
    if (any.leader === null || any.role === 'leader') return any
    const span = connection.span({ deadlineMs: LEADER_MS })
    const node = any.leader.node_id
    return connection.ask('GET /cluster', clusterSchema, { node, span }).catch(() => any)
  }
}

await runCommand('members', async (values) => {
  const change = changeOf(values)
  return inEachShard({ ...values, topic: undefined }, async ({ nodes, print }) => {
    const members = new Members(nodes, print)
    try {
      await (change === null ? members.show() : members.change(change))
      return 0
    } finally {
      display.clear()
      await members.close()
    }
  })
})

function changeOf({ action, id, wait }: ValuesOf<'members'>): Change | null {
  if (action === undefined && id === undefined && wait === undefined) return null
  if (action !== 'add' && action !== 'remove') throw new UsageError('say `add ID` or `remove ID`')
  if (!id) throw new UsageError(`say which node: ${action} n4`)
  const range = { min: 0, max: 86_400 }
  const waitMs = wait === undefined ? null : 1_000 * decimalNumber('--wait', wait, range)
  return { action, id, waitMs }
}
