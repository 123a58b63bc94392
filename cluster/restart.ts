// `sekali restart NODE`: stops a node of the cluster that `start` runs, and starts it again. The
// node first hands over the leadership. Exit code 0 means that it is ready again.

import { runCommand } from './cli/args.ts'
import { print } from './cli/terminal.ts'
import { giveOrder } from './local/orders.ts'

await runCommand('restart', async ({ node, data }) => {
  const restarted = await giveOrder({ action: 'restart', node, data, query: '?wait' })
  print(`${restarted.node} is started again`)
  return 0
})
