// Measures the node that is never restarted, and asks all nodes whether their background jobs are well.

import { readdirSync, readlinkSync } from 'node:fs'
import type { NodeClient } from '../../commands/common/node-client.ts'
import { anonymousBytesOf } from '../bench/accounting.ts'
import type { Deed } from './activity.ts'
import type { Soak } from './context.ts'
import type { Sample } from './gauges.ts'

const MIB = 1024 * 1024
const ALARMS =
  /^sekali_(background_errors_total|background_overdue|store_damage_total)\S* [1-9].*/gm
/** A kill discards the scrubber's round, and the short period of a soak may leave no time for another. */
const AFTER_A_KILL = 'sekali_background_overdue{task="scrub"}'
/** Each rise of these metrics shows that a background job has worked. */
const PROGRESS: readonly (readonly [Deed, string])[] = [
  ['samples with new summaries', 'sekali_search_blocks{summary="built"}'],
  ['samples with new packs', 'sekali_pack_bytes{size="logical"}'],
  ['rounds of the scrubber', 'sekali_store_checked_timestamp_seconds'],
]

export class Sampler {
  readonly #soak: Soak
  readonly #pid: number
  readonly #progress = new Map<Deed, number>()

  constructor(soak: Soak, pid: number) {
    this.#soak = soak
    this.#pid = pid
  }

  async sample(): Promise<Partial<Sample>> {
    const soak = this.#soak
    const [metrics] = await Promise.all(
      [...soak.nodes].map(async ([id, node], place) => {
        const text = await soak.unlessHarmed(() => metricsOf(node))
        for (const alarm of alarmsIn(text ?? '', place > 0)) soak.fail(`${id} reports ${alarm}`)
        return text
      }),
    )
    return {
      memory: anonymousBytesOf(this.#pid) / MIB,
      files: openFilesOf(this.#pid),
      ...(metrics && this.#read(metrics)),
    }
  }

  #read(metrics: string): Partial<Sample> {
    const lines = metrics.split('\n')
    const find = (name: string) => lines.find((line) => line.startsWith(`${name} `))?.split(' ')[1]
    const value = (name: string): number => {
      const found = find(name)
      if (found === undefined) throw new Error(`there is no metric ${name}`)
      return Number(found)
    }
    for (const [deed, name] of PROGRESS) {
      const now = Number(find(name) ?? 0)
      if (now > (this.#progress.get(deed) ?? now)) this.#soak.count(deed)
      this.#progress.set(deed, now)
    }
    return {
      heap: value('nodejs_heap_size_used_bytes') / MIB,
      disk: (value('sekali_store_bytes') + value('sekali_log_bytes')) / MIB,
      packing: value('sekali_pack_pending_blocks'),
      summaries: value('sekali_search_blocks{summary="pending"}'),
      erasures: value('sekali_retention_unpurged_erasures'),
    }
  }
}

export function alarmsIn(metrics: string, mayBeKilled: boolean): string[] {
  const alarms: string[] = metrics.match(ALARMS) ?? []
  return alarms.filter((alarm) => !(mayBeKilled && alarm.startsWith(AFTER_A_KILL)))
}

async function metricsOf(node: NodeClient): Promise<string> {
  const { status, body } = await node.request('GET', '/metrics')
  if (status !== 200) throw new Error(`${node.url}/metrics responded ${status}`)
  return String(body)
}

/** Without the live tables of the store, which grow with it. A deleted table counts. */
function openFilesOf(pid: number): number {
  return readdirSync(`/proc/${pid}/fd`).filter((descriptor) => {
    try {
      return !readlinkSync(`/proc/${pid}/fd/${descriptor}`).endsWith('.ldb')
    } catch {
      return false // It has just been closed.
    }
  }).length
}
