// The messages that wait for one node: their order, and what happens if there are too many.

import { describe, expect, test } from 'vitest'

import { laneOf, SendQueue } from '../../../raft/transport/send-queue.ts'
import { SAMPLES } from './messages.ts'

const frame = (text: string): Buffer => Buffer.from(text)

const drained = (queue: SendQueue): string[] => {
  const frames: string[] = []
  for (let next = queue.next(); next !== undefined; next = queue.next()) frames.push(`${next}`)
  return frames
}

describe('queue', () => {
  test('urgent frames overtake ordered ones; within a lane nothing overtakes', () => {
    const queue = new SendQueue(1_000, 1_000)
    queue.offer('ordered', frame('append 1'))
    queue.offer('urgent', frame('vote'))
    queue.offer('ordered', frame('append 2'))
    queue.offer('urgent', frame('heartbeat'))

    const frames = drained(queue)

    expect(frames).toEqual(['vote', 'heartbeat', 'append 1', 'append 2'])
  })

  test('a full lane refuses, by bytes or by messages, and leaves the other alone', () => {
    const queue = new SendQueue(10, 2)

    expect(queue.offer('ordered', frame('0123456789'))).toBe(true)
    expect(queue.offer('ordered', frame('x'))).toBe(false)
    expect(queue.offer('urgent', frame('a'))).toBe(true)
    expect(queue.offer('urgent', frame('b'))).toBe(true)
    expect(queue.offer('urgent', frame('c'))).toBe(false)
    expect([queue.bytes, queue.messages]).toEqual([12, 3])
    expect(drained(queue)).toEqual(['a', 'b', '0123456789'])
    expect([queue.bytes, queue.messages]).toEqual([0, 0])
    expect(queue.offer('ordered', frame('x'))).toBe(true)
  })

  test('thousands that come and go in turns keep their order', () => {
    const queue = new SendQueue(1_000_000, 100_000)
    const out: number[] = []
    for (let count = 0; count < 10_000; count++) {
      queue.offer('ordered', frame(`${count}`))
      if (count % 3 === 0) out.push(Number(queue.next()))
    }
    out.push(...drained(queue).map(Number))

    expect(out).toEqual(Array.from({ length: 10_000 }, (_, n) => n))
  })

  test('a cleared queue is empty and takes again', () => {
    const queue = new SendQueue(100, 100)
    queue.offer('urgent', frame('old'))
    queue.offer('ordered', frame('old'))

    queue.clear()
    queue.offer('ordered', frame('new'))

    expect(drained(queue)).toEqual(['new'])
  })

  test('what carries or follows entries keeps its order; what elects and confirms is urgent', () => {
    const ordered = Object.values(SAMPLES).filter((message) => laneOf(message) === 'ordered')

    expect(ordered.map((message) => message.type).toSorted()).toEqual([
      'Append',
      'Commit',
      'Piece',
      'Propose',
    ])
  })
})
