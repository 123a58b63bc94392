// `sekali ship` or `sekali publish --lines` in this process, with real files, a virtual clock, and by default a map as its cluster.

import {
  appendFileSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, vi } from 'vitest'
import { parseTimeFormat } from '../../../client/contract/logs/time-formats.ts'
import { TimeZone } from '../../../client/contract/logs/time-zone.ts'
import { SekaliError } from '../../../client/errors.ts'
import { PAYLOADS_AS_TEXT, PayloadText } from '../../../cluster/commands/common/payload-text.ts'
import { lineInput } from '../../../cluster/commands/publish/input.ts'
import { Publisher } from '../../../cluster/commands/publish/publisher.ts'
import { kindOf } from '../../../cluster/shipper/files/patterns.ts'
import { recall, remember } from '../../../cluster/shipper/files/state-files.ts'

export const idle = () => {}
/** So many seconds pass. */
export const waiting = (seconds) => Array(seconds).fill(idle)
/** As a step, it ends the command as `kill -9` does. */
export function kill() {
  throw kill
}
export const refusing = (code) => async () => {
  throw new SekaliError(code, 'on purpose')
}
export const dated = (text, level = 'ERROR') => `2026-03-04 10:00:00 ${level} ${text}`
export const textOf = (lines) => lines.map((line) => `${line}\n`).join('')

export class MapCluster {
  stored = new Map()
  history = 'first'
  /** Ids and events up to this position have expired. */
  forgottenTo = 0
  lastPosition = 0

  async publish({ payload, ...event }) {
    const [key, json] = [
      `${event.topic} ${event.event_id}`,
      PAYLOADS_AS_TEXT.stringifyPayload(payload),
    ]
    if (json.endsWith('}'.repeat(65)))
      throw new SekaliError('invalid_event', 'is nested too deeply')
    const old = this.stored.get(key)
    if (old)
      return {
        outcome: 'duplicate',
        position: old.position ?? 1,
        conflict: old.payload.json !== json || old.source !== event.source,
      }
    const position = ++this.lastPosition
    this.stored.set(key, { ...event, position, payload: new PayloadText(json) })
    return { outcome: 'accepted', position }
  }

  /** Returns the events that have expired. */
  expire(to = this.lastPosition) {
    const expired = [...this.stored].filter(([, { position }]) => position <= to)
    for (const [key] of expired) this.stored.delete(key)
    this.forgottenTo = Math.max(this.forgottenTo, to)
    return expired.map(([, event]) => event)
  }

  restore(to) {
    for (const [key, { position }] of this.stored) if (position > to) this.stored.delete(key)
    this.lastPosition = to
    this.history += '+'
  }

  async *eventsPages({ topic, after }) {
    if (after > Math.max(this.lastPosition, this.stored.size))
      throw new SekaliError('position_ahead', 'this cluster has not come so far')
    const events = [...this.stored.values()].filter(
      (event) => event.topic === topic && event.position > after,
    )
    yield {
      events,
      ...(after > 0 && this.forgottenTo > after && { forgotten_to: this.forgottenTo }),
    }
  }

  seen = async (ids) =>
    ids.map(({ topic, event_id }) => {
      const event = this.stored.get(`${topic} ${event_id}`)
      return { position: event ? (event.position ?? 1) : null }
    })
  get = async (topic, id) => this.stored.get(`${topic} ${id}`) ?? null
}

/** It is `publish` unless only `ship` can do it. With `steps`, it follows, and takes one of them after each look, a second later. `through` may spoil calls. */
export async function ship(sekali, paths, options = {}) {
  const {
    parse = true,
    format,
    zone,
    steps,
    through = {},
    startedMs = 0,
    complete = false,
    emptied = false,
  } = options
  const { topic = null, source = '', fileId = null, nodes, exclude } = options
  const needsShip = steps !== undefined || paths.length > 1 || kindOf(paths[0]) !== 'file'
  const { isShip = needsShip } = options
  if (isShip ? !parse : needsShip) throw new Error('no command has these options')
  const left = [...(steps ?? [])]
  let [isAsked, nowMs] = [false, Date.now()]
  const stop = {
    asked: new Promise(() => {}),
    isAsked: () => isAsked,
    sleep: async () => {
      isAsked = left.length === 0
      nowMs += 1_000
      await left.shift()?.()
    },
  }
  const calls = { ready: Promise.resolve(), ...through }
  for (const name of ['publish', 'seen', 'get', 'eventsPages'])
    calls[name] ??= sekali[name].bind(sekali)
  Object.defineProperty(calls, 'history', { get: () => sekali.history })
  const told = []
  const clock = { startedMs, nowMs: () => nowMs }
  const times = {
    zone: new TimeZone(zone ?? 'UTC'),
    isZoneGuessed: !zone,
    format: format && parseTimeFormat(format),
    ...clock,
  }
  const input = await lineInput(
    {
      paths,
      follow: steps !== undefined,
      complete,
      emptied,
      clock,
      times: parse ? times : undefined,
    },
    {
      topic,
      source,
      fileId,
      nodes,
      isShip,
      exclude,
      sekali: calls,
      tell: (text) => told.push(text),
    },
    stop,
  )
  const publisher = new Publisher({
    sekali: calls,
    ledger: null,
    now: () => 0,
    sleep: async () => {},
  })
  await publisher.run(input.source, null).catch((error) => {
    if (error !== kill) throw error
  })
  return { ...publisher.tally, told, notes: [...told, ...input.notes()].join('\n') }
}

/** The checkpoints of release 0.5 have fewer fields. A single run of 0.5 or 0.6 saves none, and no paths. */
export function asOfRelease(state, { isSingleRun = false } = {}) {
  const files = globSync(`${state}/sekali/published/files/*/*`)
  expect(files).not.toEqual([])
  for (const file of files) {
    const entry = recall(file)
    for (const field of ['stem', 'position', 'storedTo', 'nodes']) delete entry.checkpoint[field]
    const ofSingleRun = { ...entry, status: 'published', checkpoint: undefined }
    remember(file, isSingleRun ? ofSingleRun : entry, false)
  }
  if (isSingleRun) rmSync(`${state}/sekali/published/patterns`, { recursive: true })
}

/** A folder for logs, a state directory and a cluster, for one test. */
export function machine(cluster = new MapCluster()) {
  const root = realpathSync(mkdtempSync(path.join(tmpdir(), 'sekali-ship-')))
  const [logs, state] = [path.join(root, 'log'), path.join(root, 'state')]
  mkdirSync(logs)
  vi.stubEnv('XDG_STATE_HOME', state)
  onTestFinished(() => {
    vi.unstubAllEnvs()
    rmSync(root, { recursive: true, force: true })
  })
  const at = (name) => path.join(logs, name)
  const writeTo = (name, ...lines) => {
    mkdirSync(path.dirname(at(name)), { recursive: true })
    appendFileSync(at(name), textOf(lines))
  }
  const events = () =>
    [...cluster.stored.values()].map((event) => ({
      ...event,
      payload: JSON.parse(event.payload.json),
    }))
  const probeMs = () => {
    writeFileSync(path.join(root, 'probe'), 'x')
    return statSync(path.join(root, 'probe')).mtimeMs
  }
  return {
    ...{ cluster, state, at, writeTo, events, file: at('app.log') },
    write: (...lines) => writeTo('app.log', ...lines),
    publish: ({ paths = ['app.log'], ...options } = {}) => ship(cluster, paths.map(at), options),
    lines: () => events().map(({ payload }) => payload.line),
    /** Returns when the coarse clock of the file system has moved on. */
    tick() {
      for (const fromMs = probeMs(); probeMs() === fromMs;);
      return probeMs() - 0.001
    },
  }
}
