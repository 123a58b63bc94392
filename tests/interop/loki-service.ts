// A service that logs each of so many texts twice through a logger for Loki, which gets nothing but a URL.
//
//   node loki-service.ts FOLDER_WITH_THE_LOGGERS LOGGER URL LINES

import { createRequire } from 'node:module'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

const [folder, name, host, count] = process.argv.slice(2)
const load = createRequire(path.join(folder, 'service.js'))
const BURST = 100
/** So that 10,000 lines make ten batches or more, however long a failover takes. */
const UNSENT_MAX = 1_000

function pino() {
  const pino = load('pino')
  // It sends what it has when the process ends.
  return { log: pino(pino.transport({ target: load.resolve('pino-loki'), options: { host } })) }
}

function winston(json: boolean) {
  const transport = new (load('winston-loki'))({ host, json })
  if (transport.batcher.options.json !== json)
    throw new Error('it lacks snappy, and would send JSON')
  // It would wait for 5 s between batches, and for a minute before a retry.
  const { batcher } = transport
  Object.assign(batcher, { interval: 20, circuitBreakerInterval: 300 })
  batcher.options.interval = 0.02
  const log = load('winston').createLogger({ transports: [transport] })
  return { log, end: () => transport.flush().then(() => batcher.batch.streams.length === 0) }
}

const { log, end } = name === 'pino-loki' ? pino() : winston(name === 'winston-loki-json')
for (let number = 0; number < Number(count); number += 1) {
  log.warn(`line ${number >> 1}`)
  // A busy service: new lines join those that wait for their retry.
  if (number % BURST === BURST - 1) await sleep(50)
  if (end !== undefined && number % UNSENT_MAX === UNSENT_MAX - 1) while (!(await end()));
}
if (end !== undefined) {
  while (!(await end()));
  process.exit(0)
}
