// The image alone, as `docker run -p 8001:8001 sekali` starts it: one node that works, though nothing is set.

import { expect, test } from 'vitest'
import { NodeClient } from '../../cluster/commands/common/node-client.ts'
import { leasePorts } from '../../cluster/local/ports.ts'
import { docker, missingEngine, ROOT, until } from './project.ts'

const BYTES_MAX = 200 * 1024 * 1024
const IMAGE = 'sekali-test-image'

const missing = await missingEngine()

test.skipIf(missing !== null)(
  'one node is healthy, and takes an event',
  async ({ onTestFinished }) => {
    await docker('build', '--tag', IMAGE, ROOT)
    onTestFinished(async () => void (await docker('rmi', IMAGE)))
    const { basePort: port } = await leasePorts()
    const publish = ['--publish', `127.0.0.1:${port}:8001`]
    const container = await docker('run', '--detach', '--read-only', ...publish, IMAGE)
    onTestFinished(async () => void (await docker('rm', '--force', '--volumes', container)))
    const client = new NodeClient(`http://127.0.0.1:${port}`)
    onTestFinished(() => client.close())

    await until('it is healthy', async () => {
      const health = await docker('inspect', '--format', '{{.State.Health.Status}}', container)
      return health === 'healthy' || null
    })

    const answer = await client.publish('{"topic":"orders","event_id":"o-1"}')
    expect(answer).toMatchObject({ status: 200, node: 'n1' })
    expect(Number(await docker('image', 'inspect', '--format', '{{.Size}}', IMAGE))).toBeLessThan(
      BYTES_MAX,
    )
  },
)
