// Publishes to real nodes, and then checks that every acknowledged event is stored.

import { execFile } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect } from 'vitest'
import { type PublishAnswer, publishAnswerSchema } from '../../client/contract/api/publish.ts'
import { seenAnswerSchema } from '../../client/contract/api/read.ts'
import type { Answer, NodeClient } from '../../cluster/commands/common/node-client.ts'

const COMMANDS = path.join(import.meta.dirname, '..', '..', 'cluster', 'commands')
export const run = promisify(execFile)

export interface Id {
  readonly topic: string
  readonly event_id: string
}

export const newId = (topic = 'orders'): Id => ({ topic, event_id: randomUUID() })

export function committed(answer: Answer): PublishAnswer {
  expect(answer).toMatchObject({ status: 200 })
  return publishAnswerSchema.parse(answer.body)
}

/**
 * Publishes at every node until stop() is called. Some events are sent again. It remembers what was
 * acknowledged.
 */
export class Load {
  readonly acknowledged = new Map<string, { id: Id; position: number }>()
  /** Errors that a node has answered, and lost connections. Those have no status. */
  readonly refusals: { node: string; status: number | null }[] = []
  readonly #workers: Promise<void>[]
  #stopped = false
  #count = 0
  readonly #waiting: { count: number; resolve: () => void }[] = []

  /** `clients`: one for each node, n1 first. */
  constructor(clients: readonly NodeClient[], workersPerNode = 2) {
    this.#workers = clients.flatMap((client, place) =>
      Array.from({ length: workersPerNode }, () => this.#work(`n${place + 1}`, client)),
    )
  }

  /** Resolves when this many more batches have been acknowledged. */
  more(batches: number): Promise<void> {
    return new Promise((resolve) => this.#waiting.push({ count: this.#count + batches, resolve }))
  }

  async stop(): Promise<void> {
    this.#stopped = true
    await Promise.all(this.#workers)
  }

  async #work(node: string, client: NodeClient): Promise<void> {
    while (!this.#stopped) {
      const fresh = Array.from({ length: 10 }, () => newId('load'))
      const events = [...fresh, fresh[0]!]
      try {
        const answer = await client.publish(JSON.stringify(events))
        if (answer.status === 200) this.#note(committed(answer))
        else this.refusals.push({ node, status: answer.status })
      } catch {
        this.refusals.push({ node, status: null })
        // The node does not run, and refuses at once. With a pause, the others get more time.
        await new Promise((resolve) => setTimeout(resolve, 20))
      }
    }
  }

  #note(answer: PublishAnswer): void {
    for (const { topic, event_id, position } of answer.results) {
      this.acknowledged.set(`${topic}/${event_id}`, { id: { topic, event_id }, position })
    }
    this.#count += 1
    for (const waiter of this.#waiting) if (this.#count >= waiter.count) waiter.resolve()
  }
}

/**
 * Checks that each acknowledged event is on every node, at the position that was answered, and that
 * no two events have the same position.
 */
export async function expectAllStored(load: Load, clients: readonly NodeClient[]): Promise<void> {
  const acknowledged = [...load.acknowledged.values()]
  const positions = acknowledged.map(({ position }) => position)
  expect(new Set(positions).size).toBe(positions.length)
  for (const client of clients) {
    expect(
      await positionsOn(
        client,
        acknowledged.map(({ id }) => id),
      ),
    ).toEqual(positions)
  }
}

/** The position of each id on this node, in the same order. */
async function positionsOn(client: NodeClient, ids: readonly Id[]): Promise<(number | null)[]> {
  const positions: (number | null)[] = []
  for (let start = 0; start < ids.length; start += 5_000) {
    const body = JSON.stringify({ ids: ids.slice(start, start + 5_000) })
    const answer = await client.request('POST', '/seen?consistency=linearizable', body)
    expect(answer).toMatchObject({ status: 200 })
    positions.push(...seenAnswerSchema.parse(answer.body).results.map(({ position }) => position))
  }
  return positions
}

/** Runs `npm run compare` for these nodes. Returns its exit code and what it has printed. */
export async function compare(urls: readonly string[]): Promise<{ code: number; text: string }> {
  const parameters = [path.join(COMMANDS, 'compare.ts'), '--nodes', urls.join(',')]
  try {
    return { code: 0, text: (await run(process.execPath, parameters)).stdout }
  } catch (error) {
    const { code, stdout } = error as { code: number; stdout: string }
    return { code, text: stdout }
  }
}
