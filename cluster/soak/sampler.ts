// Measures the node that is never restarted, and asks all nodes whether their background jobs are well.

import { readdirSync } from 'node:fs'
import { anonymousBytesOf } from '../bench/accounting.ts'
import type { NodeClient } from '../cli/node-client.ts'
import type { Soak } from './context.ts'
import type { Sample } from './gauges.ts'

const MIB = 1024 * 1024
const ALARMS = /^sekali_(background_errors_total|background_overdue|store_damage_total)\S* [1-9].*/m

export async function sampleNodes(soak: Soak, pid: number): Promise<Partial<Sample>> {
  const [metrics] = await Promise.all(
    [...soak.nodes].map(async ([id, node]) => {
      const text = await soak.unlessHarmed(() => metricsOf(node))
      const alarm = text?.match(ALARMS)
      if (alarm) soak.fail(`${id} reports ${alarm[0]}`)
      return text
    }),
  )
  const value = (name: string): number => {
    const found = new RegExp(`^${name} (.+)`, 'm').exec(metrics!)
    if (found === null) throw new Error(`there is no metric ${name}`)
    return Number(found[1])
  }
  return {
    memory: anonymousBytesOf(pid) / MIB,
    files: readdirSync(`/proc/${pid}/fd`).length,
    ...(metrics && {
      heap: value('nodejs_heap_size_used_bytes') / MIB,
      disk: (value('sekali_store_bytes') + value('sekali_log_bytes')) / MIB,
      packing: value('sekali_pack_pending_blocks'),
    }),
  }
}

async function metricsOf(node: NodeClient): Promise<string> {
  const { status, body } = await node.request('GET', '/metrics')
  if (status !== 200) throw new Error(`${node.url}/metrics responded ${status}`)
  return String(body)
}
