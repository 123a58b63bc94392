// A program that logs a line for each line of its input, and prints one when it has done so.
//
//   node rolling-service.ts FOLDER_WITH_NODE_MODULES LOGGER LOG_FOLDER

import { createRequire } from 'node:module'
import path from 'node:path'
import { createInterface } from 'node:readline'

const [packages, name, folder] = process.argv.slice(2)
const load = createRequire(path.join(packages, 'index.js'))

function winston(options: object) {
  const Transport = load('winston-daily-rotate-file')
  const transport = new Transport({ dirname: folder, filename: 'app-%DATE%.log', ...options })
  return load('winston').createLogger({ transports: [transport] })
}

async function pino(options: object) {
  return load('pino')(await load('pino-roll')({ file: path.join(folder, 'app'), ...options }))
}

/** Seconds and kilobytes stand for the usual days and megabytes. */
const LOGGERS = {
  'winston by date': () => winston({ datePattern: 'YYYY-MM-DD-HH-mm-ss', zippedArchive: true }),
  'winston by size': () => winston({ maxSize: '1k' }),
  'winston by size, zipped': () => winston({ maxSize: '1k', zippedArchive: true }),
  'pino-roll': () => pino({ frequency: 'daily', dateFormat: 'yyyy-MM-dd', size: '2k' }),
}

const log = await LOGGERS[name]()
for await (const message of createInterface({ input: process.stdin })) {
  log.info(message)
  console.log('logged')
}
