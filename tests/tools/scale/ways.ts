// The ways on which the shop's lines reach a store.

import { execFile } from 'node:child_process'
import { appendFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { request } from 'undici'
import { REQUEST_LINES, recordsFrom, textOf } from './shop.ts'

const IN_FLIGHT = 4
const SEKALI = path.join(import.meta.dirname, '../../../cluster/sekali.mjs')

/** `requestOf` turns records into a path and a body: text, or else JSON. */
export const posting = (requestOf) => async (url, shape, from, to) => {
  let next = from
  const lane = async () => {
    while (next < to) {
      const [route, body] = requestOf(recordsFrom(shape, next), shape)
      next += REQUEST_LINES
      await post(url + route, body)
    }
  }
  await Promise.all(Array.from({ length: IN_FLIGHT }, lane))
}

async function post(url, content) {
  const isText = typeof content === 'string'
  const { statusCode, headers, body } = await request(url, {
    method: 'POST',
    headers: { 'content-type': isText ? 'application/x-ndjson' : 'application/json' },
    body: isText ? content : JSON.stringify(content),
  })
  const text = await body.text()
  if (statusCode < 300) return
  if (!text.includes('overloaded')) throw new Error(`${url} responded ${statusCode}: ${text}`)
  await sleep(1_000 * Number(headers['retry-after'] ?? 1))
  await post(url, content)
}

const shipping = (options) => async (url, shape, from, to, directory) => {
  const file = path.join(directory, `shop-${from}.log`)
  writeFileSync(file, '')
  for (let first = from; first < to; first += REQUEST_LINES)
    appendFileSync(file, textOf(recordsFrom(shape, first)))
  const command = [SEKALI, ...options, file, '--nodes', url]
  const env = { ...process.env, XDG_STATE_HOME: directory }
  await promisify(execFile)(process.execPath, command, { env })
}

const nanosecondsOf = ({ time }) => `${new Date(time).getTime()}000000`

export const WAYS = {
  lines: posting((records, { topicOf }) => [
    `/v1/lines?topic=${topicOf(records)}`,
    textOf(records),
  ]),
  loki: posting((records, { topicOf }) => {
    const values = records.map((record) => [nanosecondsOf(record), JSON.stringify(record)])
    const streams = [{ stream: { service_name: records[0].service }, values }]
    return [`/loki/api/v1/push?topic=${topicOf(records)}`, { streams }]
  }),
  otlp: posting((records, { topicOf }) => {
    const logRecords = records.map((record) => ({
      timeUnixNano: nanosecondsOf(record),
      body: { stringValue: JSON.stringify(record) },
    }))
    return [
      `/v1/logs?topic=${topicOf(records)}`,
      { resourceLogs: [{ scopeLogs: [{ logRecords }] }] },
    ]
  }),
  'dedup-line': posting((records, { topicOf }) => [
    `/v1/lines?dedup=line&topic=${topicOf(records)}`,
    textOf(records),
  ]),
  file: shipping(['publish', '--lines']),
  ship: shipping(['ship', '--once']),
  'parsed-file': shipping(['publish', '--parse', '--lines']),
}
