// `sekali publish`: publishes made-up events, the lines of a log, NDJSON or CSV. Each event has an id,
// so it is stored once, even if you run the command again.

import { runCommand } from './common/args.ts'
import { oneInput } from './publish/one-input.ts'
import { publish } from './publish/run.ts'

await runCommand('publish', (values) => publish({ ...values, lines: oneInput(values) }))
