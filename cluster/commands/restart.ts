// `sekali restart NODE`: stops a node of the cluster that `start` runs, and starts it again. The
// node first hands over the leadership. Exit code 0 means that it is ready again.

import { giveOrder } from '../local/orders.ts'
import { runCommand } from './common/args.ts'
import { print } from './common/terminal.ts'

await runCommand('restart', async ({ node, data }) => {
  const restarted = await giveOrder({ action: 'restart', node, data, query: '?wait' })
  print(`${restarted.node} is started again`)
  return 0
})
