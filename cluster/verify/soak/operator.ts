// Sets retention, takes backups and compares digests. At the end it restores the last backup.

import { rmSync } from 'node:fs'
import path from 'node:path'
import type { Sekali } from '../../../client/sekali.ts'
import { saveInto } from '../../commands/backup/save.ts'
import { NodeClient } from '../../commands/common/node-client.ts'
import { DataDir } from '../../local/data-dir.ts'
import { leasePorts } from '../../local/ports.ts'
import { ClusterProcesses } from '../../local/processes.ts'
import type { Soak } from './context.ts'
import type { Erasures } from './erasures.ts'
import { type Acknowledged, Tally, topicOf } from './flows.ts'
import { contentAt } from './stored.ts'

const BACKUPS_PER_RETENTION = 5
/** A folder keeps expired events, so a new one takes its place. */
const BACKUPS_PER_FOLDER = 25
const DIGESTS_EVERY_MS = 5_000
const RESTORE_MS_MAX = 600_000

export class Operator {
  readonly #soak: Soak
  readonly #sekali: Sekali
  readonly #directory: string
  readonly #folder: string
  readonly #erasures: Erasures
  #backups = 0

  constructor(soak: Soak, directory: string, erasures: Erasures) {
    this.#erasures = erasures
    this.#soak = soak
    this.#sekali = soak.client()
    this.#directory = directory
    this.#folder = path.resolve(directory, 'backup')
  }

  async start(): Promise<void> {
    const soak = this.#soak
    const ages = {
      max_age_sec: soak.retentionMs / 1_000,
      max_id_age_sec: soak.idRetentionMs / 1_000,
    }
    // The lagging group would hold back the marks of the first rule, by which expiry.ts times its checks.
    await this.#sekali.retention.setRules([
      { topic: '**', except: [topicOf('kept'), topicOf('lagging')], ...ages },
      { topic: topicOf('lagging'), ...ages },
    ])
    soak.every(soak.retentionMs / BACKUPS_PER_RETENTION, 'a backup', async () => {
      if (++this.#backups % BACKUPS_PER_FOLDER === 0) rmSync(this.#folder, { recursive: true })
      await soak.unlessHarmed(() => this.#backUp())
    })
    soak.every(DIGESTS_EVERY_MS, 'digests', () => soak.unlessHarmed(() => this.#compareDigests()))
  }

  /** Call this when nothing is stored any more. Returns what all nodes and the restore have. */
  async finish(acknowledged: Acknowledged): Promise<string> {
    await this.#sekali.retention.setRules([])
    await this.#compareDigests()
    await this.#backUp()
    const restored = new ClusterProcesses({
      ...{ dataDir: DataDir.open(path.join(this.#directory, 'restored')), count: 1 },
      ...{ basePort: (await leasePorts()).basePort, env: { RESTORE_FROM: this.#folder } },
    })
    try {
      restored.startAll()
      const node = new NodeClient(restored.url(await restored.waitForAll(RESTORE_MS_MAX)))
      const content = await this.#contentOf('the restore', node, acknowledged)
      for (const [id, member] of this.#soak.nodes) {
        const own = await this.#contentOf(id, member, acknowledged)
        if (own !== content) throw new Error(`${id} has ${own}, and the restore has ${content}`)
      }
      return content
    } finally {
      await restored.stopAll()
    }
  }

  async #contentOf(name: string, node: NodeClient, acknowledged: Acknowledged): Promise<string> {
    const kept = new Tally(['kept'])
    const content = await contentAt(node, (event) => {
      kept.addOnce(event)
      this.#erasures.checkNotErased(name, event)
    })
    const missing = kept.lacks(acknowledged)
    if (missing !== null) throw new Error(`${name} lacks ${missing}`)
    return content
  }

  async #backUp(): Promise<void> {
    await saveInto(this.#folder, {
      ...{ nodes: [...this.#soak.engine.urls.values()], shard: { number: 0, of: 1 } },
      ...{ consistency: 'linearizable', checkAll: false },
      onDamage: (damage) => this.#soak.fail(`a backup is damaged: ${damage}`),
    })
    this.#soak.count('backups')
  }

  async #compareDigests(): Promise<void> {
    const nodes = [...this.#soak.nodes.values()]
    const stats = await Promise.all(nodes.map((node) => node.stats()))
    const index = Math.max(...stats.map(({ applied_index }) => applied_index))
    const responses = await Promise.all(nodes.map((node) => node.digest(index)))
    const digests = responses.map(({ digest, state_digest }) => `${digest}/${state_digest}`)
    if (new Set(digests).size === 1) this.#soak.count('comparisons of digests')
    else this.#soak.fail(`the digests at index ${index} differ: ${digests.join(', ')}`)
  }
}
