// A client with an outbox: an event is on disk before it is sent, and stays until a node has said what became of it.

import { existsSync, readFileSync } from 'node:fs'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import type { PublishError } from '../../../../client/sdk/base/outcome.ts'
import { systemDisk } from '../../../../client/sdk/outbox/disk.ts'
import { OutboxFile } from '../../../../client/sdk/outbox/file.ts'
import type { Sekali, SekaliOptions } from '../../../../client/sekali.ts'
import { A, B, eventNumber, events, json, problem, World } from '../world.ts'

let outbox: string
let warnings: string[]

beforeEach(async () => {
  const directory = await mkdtemp(path.join(tmpdir(), 'sekali-resend-'))
  outbox = path.join(directory, 'outbox')
  warnings = []
  return () => rm(directory, { recursive: true })
})

function start(world: World, options: Partial<SekaliOptions> = {}): Sekali {
  const onWarning = (text) => warnings.push(text)
  const sekali = world.client({ nodes: A, outbox, onWarning, ...options }, () => 0.5)
  onTestFinished(() => passTime(world, sekali.close()).catch(() => {}))
  return sekali
}

/** How many events are in the file. */
async function countKept(): Promise<number> {
  const kept = new Set<number>()
  for (const line of (await readFile(outbox, 'utf8')).split('\n').slice(1, -1)) {
    const { add, done } = JSON.parse(line.slice(9))
    for (const [number] of add) kept.add(number)
    for (const number of done) kept.delete(number)
  }
  return kept.size
}

function until(condition: () => boolean): Promise<void> {
  return vi.waitFor(() => expect(condition()).toBe(true), { timeout: 60_000, interval: 1 })
}

/** Lets the clients' time pass, step by step, until the condition holds; the disk is real and takes its own. */
function passTimeUntil(world: World, condition: () => boolean): Promise<void> {
  return until(() => {
    if (!condition()) world.advanceToNext()
    return condition()
  })
}

async function passTime<Result>(world: World, promise: Promise<Result>): Promise<Result> {
  let settled = false
  const note = (): void => {
    settled = true
  }
  promise.then(note, note)
  await passTimeUntil(world, () => settled)
  return promise
}

/** A node that refuses a request for its first such event. */
const refusing = (code, isRefused) => (request, world) => {
  const index = JSON.parse(request.body).events.findIndex(isRefused)
  return index === -1 ? world.store(request) : problem({ code, index })
}

/** A program ends with these events in its outbox. */
async function leave(list): Promise<void> {
  const world = new World()
  world.script(A, 'refusesConnection')
  const sekali = start(world, { onWarning: () => {} })
  await passTime(world, sekali.publish(list, { deadlineMs: 1 })).catch(() => {})
  await passTime(world, sekali.close())
}

const idsIn = (world) => [...world.stored.keys()].map((key) => key.split(' ')[1])

describe('a publish', () => {
  test('is on disk before it is sent, and no more when its outcome is known', async () => {
    const world = new World()
    let atSending = ''
    world.script(A, (request) => {
      atSending = request.body!
      return world.store(request)
    })
    const sekali = start(world)

    const published = await sekali.publish({ topic: 'orders' })

    expect(published.outcome).toBe('accepted')
    expect(atSending).toContain(published.event_id)
    await expect.poll(countKept).toBe(0)
  })

  test('that a node refuses is not kept', async () => {
    const world = new World()
    world.script(A, 'answers', { code: 'invalid_event', index: 1 })
    const sekali = start(world)

    await expect(sekali.publish(events(20_000))).rejects.toMatchObject({ code: 'invalid_event' })

    await expect.poll(countKept).toBe(0)
  })

  test('given up at the deadline has an unknown outcome, since it is sent again, with its id', async () => {
    const world = new World()
    world.script(A, 'refusesConnection')
    const sekali = start(world, { deadlineMs: 1_000 })

    const published = sekali.publish({ topic: 'orders' }).catch((error) => error)
    const error = await passTime(world, published)
    world.script(A, 'answers')
    await passTime(world, sekali.flush())

    expect(error).toMatchObject({
      code: 'outcome_unknown',
      cause: { cause: { code: 'unreachable' } },
    })
    expect([...world.stored.keys()]).toEqual([`orders ${error.events[0].event_id}`])
    await expect.poll(countKept).toBe(0)
  })

  test('that is aborted is kept, and sent all the same', async () => {
    const world = new World()
    world.script(A, 'hangs', 'answers')
    const sekali = start(world)
    const controller = new AbortController()

    const published = sekali.publish(eventNumber(1), { signal: controller.signal })
    await until(() => world.asked.length === 1)
    controller.abort(new Error('enough'))

    await expect(published).rejects.toThrow('enough')
    await sekali.flush()
    expect([...world.stored.keys()]).toEqual(['orders o-1'])
  })

  test('cannot be, where the file cannot be used', async () => {
    await writeFile(outbox, 'something else')
    const world = new World()
    const sekali = start(world)

    await expect(sekali.publish(eventNumber(1))).rejects.toMatchObject({ code: 'outbox_damaged' })
    await expect(sekali.flush()).rejects.toMatchObject({ code: 'outbox_damaged' })
    await sekali.close()
    expect(world.asked).toEqual([])
  })
})

describe('the next start', () => {
  /** What a sender leaves that dies while its events are on their way. */
  async function crashWith(world: World, count: number): Promise<void> {
    world.script(A, 'storesAndHangs')
    const sekali = world.client({ nodes: A, outbox })
    const published = sekali.publish(events(count)).catch(() => {})
    await until(() => world.asked.length > 0)
    const left = await readFile(outbox)
    await passTime(world, Promise.all([sekali.close(), published]))
    await writeFile(outbox, left)
    world.asked.length = 0
  }

  test('sends what is left with the same ids, and none is stored twice', async () => {
    const world = new World()
    await crashWith(world, 2_500)
    world.script(A, 'answers')

    const sekali = start(world)
    await sekali.flush()

    expect(world.published.map((batch) => batch.length)).toEqual([2_500])
    expect(world.published.flat()).toEqual(events(2_500))
    expect(world.stored.size).toBe(2_500)
    await expect.poll(countKept).toBe(0)
  })

  test('does not send again what was answered', async () => {
    const world = new World()
    const first = start(world)
    await first.publish(events(3))
    await first.close()
    world.asked.length = 0

    const second = start(world)
    await second.flush()

    expect(world.asked).toEqual([])
  })

  test('keeps trying while there is no cluster, for longer than any deadline', async () => {
    const world = new World()
    await crashWith(world, 1)
    world.script(A, 'refusesConnection')
    const sekali = start(world)

    await passTimeUntil(world, () => world.nowMs > 120_000)
    await expect.poll(countKept).toBe(1)
    world.script(A, 'answers')
    await passTime(world, sekali.flush())

    await expect.poll(countKept).toBe(0)
  })

  test('tells of an event that no node takes, and lets the others through', async () => {
    const world = new World()
    await crashWith(world, 3)
    world.stored.clear()
    world.script(
      A,
      refusing('invalid_event', ({ event_id }) => event_id === 'o-1'),
    )
    const refused: PublishError[] = []

    const sekali = start(world, { onRefused: (one) => refused.push(one) })
    await sekali.flush()

    expect(refused).toMatchObject([{ code: 'invalid_event', events: [eventNumber(1)] }])
    expect([...world.stored.keys()]).toEqual(['orders o-0', 'orders o-2'])
    await expect.poll(countKept).toBe(0)
  })

  test('closing stops it, and leaves the rest for the one after', async () => {
    const world = new World()
    await crashWith(world, 3)
    world.script(A, 'hangs')
    const first = start(world)
    await until(() => world.asked.length === 1)
    await passTime(world, first.close())

    world.script(A, 'answers')
    const second = start(world)
    await second.flush()

    expect(world.published.at(-1)).toEqual(events(3))
    expect(world.timers).toBe(0)
  })
})

describe('with inOrder', () => {
  test('the events of a call that has given up stay between those of two calls that wait', async () => {
    const world = new World()
    const { promise: released, resolve: release } = Promise.withResolvers<void>()
    world.script(A, (request) => released.then(() => world.store(request)))
    const sekali = start(world, { inOrder: true })
    void sekali.publish(eventNumber(0))
    await until(() => world.asked.length === 1)

    void sekali.publish(eventNumber(1))
    const aborted = sekali.publish(eventNumber(2), { signal: AbortSignal.abort() })
    void sekali.publish(eventNumber(3))
    await expect(aborted).rejects.toThrow()
    await world.turns()
    release()
    await sekali.flush()

    expect(idsIn(world)).toEqual(['o-0', 'o-1', 'o-2', 'o-3'])
  })

  test('a call does not wait behind a backlog that cannot be read', async () => {
    await leave(events(1))
    vi.spyOn(OutboxFile.prototype, 'read').mockRejectedValue(new Error('EIO'))
    onTestFinished(() => void vi.restoreAllMocks())
    const world = new World()
    const sekali = start(world, { inOrder: true })

    const published = sekali.publish(eventNumber(1), { deadlineMs: Number.POSITIVE_INFINITY })

    await expect(published).rejects.toMatchObject({ code: 'outcome_unknown' })
    expect(world.asked).toEqual([])
    expect(await countKept()).toBe(2)
  })
})

describe('a refusal of the client', () => {
  test('does not stop the backlog, which shares the question for the shards with a call', async () => {
    const world = new World()
    world.intercept = () => problem({ code: 'unauthenticated' })
    const sekali = start(world, { nodes: undefined, shards: [[A], [B]] })

    const refused = sekali.publish(eventNumber(0))
    const short = sekali.publish(eventNumber(1), { deadlineMs: 1 })
    await passTime(world, Promise.allSettled([refused, short]))
    const shardAt = (url) => ({ number: url === A ? 0 : 1, of: 2, places: {} })
    world.intercept = (url, { path }) =>
      path === '/cluster' ? json(200, { members: [], shard: shardAt(url) }) : null
    await passTime(world, sekali.flush())

    expect(idsIn(world).sort()).toEqual(['o-0', 'o-1'])
  })

  test.each(['unauthenticated', 'forbidden', 'wrong_host', 'not_found', 'other_shard'])(
    'keeps old and new events until it ends: %s',
    async (code) => {
      await leave(events(3))
      const world = new World()
      world.script(A, { code })
      const sekali = start(world)

      const error = await passTime(world, sekali.publish(eventNumber(3))).catch((error) => error)
      await passTimeUntil(world, () => world.nowMs > 100_000)
      expect(await countKept()).toBe(4)
      world.script(A, 'answers')
      await passTime(world, sekali.flush())

      expect(error).toMatchObject({ code, message: expect.stringContaining('the outbox keeps') })
      expect(warnings[0]).toContain(`keeps events of orders in its outbox, because of ${code}`)
      expect(idsIn(world).sort()).toEqual(['o-0', 'o-1', 'o-2', 'o-3'])
    },
  )

  test.each([
    [false, ['o-0', 'o-2', 'o-4']],
    [true, ['o-0']],
  ])('for one topic holds up others only for their order (%s)', async (inOrder, early) => {
    await leave(['a', 'secret', 'a', 'secret', 'b'].map((topic, at) => eventNumber(at, topic)))
    const world = new World()
    world.script(
      A,
      refusing('forbidden', ({ topic }) => topic === 'secret'),
    )
    const sekali = start(world, { inOrder })

    await passTimeUntil(world, () => world.nowMs > 20_000 && world.stored.size >= early.length)
    expect(idsIn(world)).toEqual(early)
    world.script(A, 'answers')
    await passTime(world, sekali.flush())

    expect(idsIn(world)).toEqual(inOrder ? idsIn(world).sort() : [...early, 'o-1', 'o-3'])
    expect(world.stored.size).toBe(5)
  })
})

test('a list with one forbidden topic is not stored in part', async () => {
  const world = new World()
  world.script(
    A,
    refusing('forbidden', ({ topic }) => topic === 'credit'),
  )
  const sekali = start(world)

  const list = sekali.publish([eventNumber(0, 'debit'), eventNumber(1, 'credit')])
  const error = await passTime(world, list).catch((error) => error)
  await sekali.flush()

  expect(error).toMatchObject({ code: 'forbidden', message: 'so it is' })
  expect([world.stored.size, await countKept()]).toEqual([0, 0])
})

test('the backlog goes on if onRetry throws', async () => {
  vi.spyOn(console, 'warn').mockImplementation(() => {})
  onTestFinished(() => void vi.restoreAllMocks())
  await leave(events(1))
  const world = new World()
  world.script(A, 'refusesConnection', 'answers')
  const onRetry = () => {
    throw new Error('no')
  }

  await passTime(world, start(world, { onRetry }).flush())

  expect(idsIn(world)).toEqual(['o-0'])
})

test('the client warns if it cannot remove a refused list from the file', async () => {
  const world = new World()
  const refuse = refusing('invalid_event', ({ event_id }) => event_id === 'o-1')
  let isFull = false
  world.script(A, (request) => {
    isFull = true
    return refuse(request, world)
  })
  async function open(name) {
    const file = await systemDisk.open(name)
    const append = (bytes) => (isFull ? Promise.reject(new Error('ENOSPC')) : file.append(bytes))
    return Object.assign(Object.create(file), { append })
  }
  const options = { nodes: A, outbox, onWarning: (text) => warnings.push(text) }
  const sekali = world.client(options, () => 0.5, { outbox: { disk: { ...systemDisk, open } } })

  await expect(sekali.publish(events(2))).rejects.toMatchObject({ code: 'invalid_event' })
  await sekali.close()

  expect(await countKept()).toBe(2)
  expect(warnings).toEqual([expect.stringMatching(/next start may send .*ENOSPC/)])
})

describe('a wrong event for which no call waits', () => {
  const wrongOne = refusing('invalid_event', ({ event_id }) => event_id === 'o-1')

  test.each([undefined, () => Promise.reject(new Error('no'))])(
    'goes to a file unless onRefused takes it',
    async (onRefused) => {
      vi.spyOn(console, 'warn').mockImplementationOnce(() => {})
      onTestFinished(() => void vi.restoreAllMocks())
      await leave(events(3))
      await writeFile(`${outbox}.refused`, '{"torn')
      const world = new World()
      world.script(A, wrongOne)

      await start(world, { onRefused }).flush()

      const line = JSON.stringify(eventNumber(1))
      expect(await readFile(`${outbox}.refused`, 'utf8')).toBe(`{"torn\n${line}\n`)
      expect(warnings).toEqual([expect.stringMatching(/o-1 .*outbox\.refused.*invalid_event/)])
    },
  )

  test('stays until onRefused is done, which may publish in order', async () => {
    await leave(events(3))
    const world = new World()
    world.script(A, wrongOne)
    let keptThen = 0
    const onRefused = async () => {
      await sekali.publish(eventNumber(9, 'dead'))
      await expect.poll(countKept, { timeout: 10_000 }).toBeLessThanOrEqual(1)
      keptThen = await countKept()
    }
    const sekali = start(world, { inOrder: true, onRefused })

    await sekali.flush()

    expect(idsIn(world)).toEqual(['o-0', 'o-2', 'o-9'])
    expect(keptThen).toBe(1)
  })

  test('goes to the file while onRefused is busy with 1,000 others', async () => {
    await leave(events(1_002))
    const world = new World()
    world.script(
      A,
      refusing('invalid_event', ({ topic }) => topic === 'orders'),
    )
    const onRefused = ({ events: [event] }) => sekali.publish({ ...event, topic: 'dead' })
    const sekali = start(world, { inOrder: true, onRefused })

    await sekali.flush()

    const refused = (await readFile(`${outbox}.refused`, 'utf8')).trim().split('\n')
    expect([world.stored.size, refused.length]).toEqual([1_000, 2])
  })

  test('costs a small request, even if all are wrong', async () => {
    await leave(events(1_000))
    const world = new World()
    world.script(A, { code: 'invalid_event', index: 0 })
    const onRefused = vi.fn()

    await start(world, { onRefused }).flush()

    expect(onRefused).toHaveBeenCalledTimes(1_000)
    expect(world.published.flat().length).toBeLessThan(4_000)
  })
})

describe('close()', () => {
  /** A program that closes at once, and sends four events in a part. Its time stands still. */
  async function shortRun(world: World, options = {}): Promise<void> {
    const onWarning = (text) => warnings.push(text)
    const ports = { outbox: { partEventsMax: 4 } }
    await world.client({ nodes: A, outbox, onWarning, ...options }, () => 0.5, ports).close()
  }

  test.each([false, true])('lets one part finish in each run; inOrder: %s', async (inOrder) => {
    await leave(events(9))
    const world = new World()
    const kept: number[] = []

    for (let run = 0; run < 3; run += 1) {
      await shortRun(world, { inOrder })
      kept.push(await countKept())
    }

    expect(kept).toEqual([5, 1, 0])
    expect(world.published.flat()).toEqual(events(9))
    expect(warnings).toEqual([
      `the client leaves 5 events in its outbox ${outbox} until the next start`,
      `the client leaves 1 event in its outbox ${outbox} until the next start`,
    ])
    expect(world.timers).toBe(0)
  })

  test.each([0, 1, 3])('gets past a wrong event at place %i, and reports it once', async (at) => {
    await leave(events(4))
    const world = new World()
    world.script(
      A,
      refusing('invalid_event', ({ event_id }) => event_id === `o-${at}`),
    )

    for (let kept = 4; kept > 0; kept = await countKept()) {
      await shortRun(world)
      expect(await countKept()).toBeLessThan(kept)
    }

    expect(world.stored.size).toBe(3)
    expect(JSON.parse(await readFile(`${outbox}.refused`, 'utf8'))).toEqual(eventNumber(at))
  })

  test('waits eight seconds for a node that hangs, and removes what is stored by then', async () => {
    await leave(events(2))
    const world = new World()
    world.script(A, { code: 'batch_too_large' }, 'answers', 'hangs')
    const sekali = start(world)
    await until(() => world.asked.length === 3)
    const startMs = world.nowMs

    const closed = sekali.close()
    await world.turns()
    await world.pass(7_750)
    expect(warnings.join()).not.toContain('leaves')
    await world.pass(250)
    await closed

    expect(world.nowMs - startMs).toBe(8_000)
    expect(await countKept()).toBe(1)
    expect(warnings.at(-1)).toContain('leaves 1 event in its outbox')
  })

  test.each([false, true])('does not wait for a missing right; inOrder: %s', async (inOrder) => {
    await leave(events(1))
    const world = new World()
    world.script(A, { code: 'forbidden', index: 0 })
    const sekali = start(world, { inOrder })
    await passTimeUntil(world, () => warnings.join().includes('keeps events of orders'))

    await sekali.close()

    expect(warnings.at(-1)).toContain('leaves 1 event in its outbox')
  })

  test('may be called again, and then warns of no loss', async () => {
    const sekali = start(new World())
    await sekali.publish(eventNumber(0))

    await Promise.all([sekali.close(), sekali.close()])
    await sekali.close()

    await sekali.flush()
    expect(warnings).toEqual([])
  })

  test('makes flush() fail if events stay in the outbox', async () => {
    const world = new World()
    world.script(A, 'refusesConnection')
    const sekali = start(world)
    await passTime(world, sekali.publish(eventNumber(0), { deadlineMs: 1 })).catch(() => {})
    const waiting = sekali.flush()
    await nextTurn()
    await rm(outbox)

    void sekali.close()

    await expect(passTime(world, waiting)).rejects.toThrow('this client is closed')
    // The error may end the process, so close() must have restored the file by now.
    expect(existsSync(outbox)).toBe(true)
    expect(await countKept()).toBe(1)
    await expect(sekali.flush()).rejects.toThrow('this client is closed')
  })

  test('is not overtaken by the failure of flush() when a call outlasts its wait', async () => {
    const world = new World()
    world.script(A, 'refusesConnection')
    const sekali = start(world)
    await passTime(world, sekali.publish(eventNumber(0), { deadlineMs: 1 })).catch(() => {})
    const ends: string[] = []
    const flushed = sekali.flush().catch(() => ends.push('flush'))
    await nextTurn()
    const call = sekali.get('orders', 'o-1', { deadlineMs: 60_000 }).catch(() => ends.push('call'))

    await passTime(world, Promise.all([sekali.close(), flushed, call]))

    expect(ends).toEqual(['call', 'flush'])
  })

  test('restores a deleted file although an earlier attempt has failed', async () => {
    const world = new World()
    world.script(A, 'refusesConnection')
    const sekali = start(world)
    await passTime(world, sekali.publish(eventNumber(0), { deadlineMs: 1 })).catch(() => {})
    await rm(outbox)
    await mkdir(`${outbox}.next`)
    await expect(sekali.publish(eventNumber(1))).rejects.toMatchObject({ code: 'outbox_failed' })
    await rm(`${outbox}.next`, { recursive: true })

    await passTime(world, sekali.close())

    expect(await countKept()).toBe(1)
  })

  test('is not needed after flush(), which waits until the removals are written', async () => {
    const sekali = start(new World())
    await sekali.publish(eventNumber(0))

    await sekali.flush()
    const atExit = readFileSync(outbox)

    await sekali.close()
    await writeFile(outbox, atExit)
    expect(await countKept()).toBe(0)
  })

  test('leaves an event for the next start if onRefused takes it too late', async () => {
    await leave(events(1))
    const refusing = new World()
    refusing.script(A, () => problem({ code: 'invalid_event', index: 0 }))
    const taken = Promise.withResolvers<void>()
    const onRefused = vi.fn(() => taken.promise)
    const sekali = start(refusing, { onRefused })
    await passTimeUntil(refusing, () => onRefused.mock.calls.length === 1)

    await passTime(refusing, sekali.close())
    taken.resolve()
    await nextTurn()

    await expect(sekali.flush()).rejects.toThrow('this client is closed')
    expect(await countKept()).toBe(1)
  })

  test('while the outbox is being opened does not make flush() blame another process', async () => {
    const asked = Promise.withResolvers<void>()
    const allowed = Promise.withResolvers<void>()
    const lock = async (file) => {
      asked.resolve()
      await allowed.promise
      return systemDisk.lock(file)
    }
    const ports = { outbox: { disk: { ...systemDisk, lock } } }
    const sekali = new World().client({ nodes: A, outbox }, undefined, ports)
    await asked.promise
    const closed = sekali.close()
    await nextTurn()

    const flushed = expect(sekali.flush()).resolves.toBeUndefined()
    await nextTurn()
    allowed.resolve()

    await Promise.all([flushed, closed])
  })
})

describe('while another process has the outbox', () => {
  test('calls wait in their order, or fail at their deadline', async () => {
    const world = new World()
    const old = start(world)
    await old.publish(eventNumber(0))
    const next = start(world, { inOrder: true })
    const waiting = [1, 2].map((number) => next.publish(eventNumber(number)))

    const short = passTime(world, next.publish(eventNumber(9), { deadlineMs: 500 }))
    await expect(short).rejects.toMatchObject({ code: 'outbox_in_use' })
    await old.close()
    await passTime(world, Promise.all(waiting))

    expect(idsIn(world)).toEqual(['o-0', 'o-1', 'o-2'])
    expect(warnings).toEqual([
      expect.stringContaining('waits for its outbox'),
      expect.stringContaining('has taken its outbox'),
    ])
  })

  test('a client without calls takes it, too, and sends what is left', async () => {
    const world = new World()
    world.script(A, 'refusesConnection')
    const old = start(world)
    await passTime(world, old.publish(eventNumber(0), { deadlineMs: 1 })).catch(() => {})
    const other = new World()
    const ports = { whenIdle: other.ports().after }
    const next = other.client({ nodes: A, outbox, onWarning: () => {} }, undefined, ports)
    await until(() => other.timers === 1)

    await passTime(world, old.close())
    await passTimeUntil(other, () => other.stored.size === 1)
    await next.close()
  })
})

test('calls that share requests: each event is on disk before its request is sent', async () => {
  const world = new World()
  const missing: string[] = []
  world.script(A, async (request) => {
    const kept = await readFile(outbox, 'utf8')
    const { events } = JSON.parse(request.body!) as { events: { event_id: string }[] }
    for (const { event_id } of events) if (!kept.includes(event_id)) missing.push(event_id)
    return world.store(request)
  })
  const sekali = start(world)

  await Promise.all(events(100).map((event) => sekali.publish(event)))

  expect(missing).toEqual([])
  expect(world.stored.size).toBe(100)
  expect(world.asked.length).toBeLessThan(10)
  await expect.poll(countKept).toBe(0)
})
