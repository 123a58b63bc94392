// `sekali kill NODE`: kills a node of the cluster that `start` runs. The node cannot finish
// anything, and it is started again a little later.

import { giveOrder } from '../local/orders.ts'
import { decimalNumber, runCommand } from './common/args.ts'
import { seconds } from './common/format.ts'
import { print } from './common/terminal.ts'

await runCommand('kill', async ({ node, data, for: away }) => {
  const query = away && `?for=${decimalNumber('--for', away, { min: 0, max: 3_600 })}`
  const killed = await giveOrder({ action: 'kill', node, data, ...(query && { query }) })
  print(`${killed.node} is killed; it starts again in ${seconds(killed.for!)}`)
  return 0
})
