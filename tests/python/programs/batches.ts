// Prints the events a second of the TypeScript client, for the workload of test_speed.py.

import { Sekali } from '../../../client/sekali.ts'

const { nodes, topic, batches, size } = JSON.parse(process.argv[2]!)
const sekali = new Sekali({ nodes })
const publish = (batch: number) =>
  sekali.publish(
    Array.from({ length: size }, (_, n) => ({
      topic,
      event_id: `${batch}-${n}`,
      payload: { n, text: 'x'.repeat(100) },
    })),
  )

for (let batch = -batches / 5; batch < 0; batch += 1) await publish(batch)
const startMs = performance.now()
for (let batch = 0; batch < batches; batch += 1) await publish(batch)
console.log(`${(batches * size * 1_000) / (performance.now() - startMs)}`)
await sekali.close()
