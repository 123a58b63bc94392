// The faults. Each begins under the clients, while all of them use the victim.

import { rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { expect, onTestFinished } from 'vitest'
import { listen } from './network.ts'
import { portOf, type Stage, TOKENS } from './stage.ts'
import type { Way } from './ways.ts'

export interface Fault {
  /** By default the leader, whose fault also costs an election. */
  readonly victim?: 'follower'
  /** Those of the small volume. */
  readonly ways: readonly Way[]
  /** The clients close as soon as their calls hang. */
  readonly closesAtOnce?: true
  prepare?(stage: Stage): Promise<void>
  /** Resolves when the fault is in force. */
  begin(stage: Stage, victim: string): unknown
  end?(stage: Stage, victim: string): unknown
}

const cutOff: Omit<Fault, 'ways'> = {
  begin: ({ cluster }, victim) => cluster.links!.set(victim, { cut: 'drop' }),
  end: ({ cluster }, victim) => cluster.links!.set(victim, {}),
}

const frozen: Omit<Fault, 'ways'> = {
  begin: ({ cluster }, victim) => cluster.signal(victim, 'SIGSTOP'),
  end: ({ cluster }, victim) => cluster.signal(victim, 'SIGCONT'),
}

/** The node gets its leader's messages at a fifth of their pace, which still keeps it a follower. */
const LAG_PER_MS = 4
let lagging: NodeJS.Timeout | undefined

const PROXY_ERRORS = [
  [502, 'text/html', '<h1>Bad Gateway</h1>'],
  [503, 'text/html', '<h1>Back in an hour</h1>'],
  [404, 'text/plain', 'default backend - 404'],
  [403, 'application/json', '{"message":"Forbidden"}'],
  [200, 'text/html', '<h1>Please sign in</h1>'],
  [400, 'application/json', '{"code":"bad_request","detail":"no route"}'],
  [504, 'text/plain', ''],
] as const

export const FAULTS: Readonly<Record<string, Fault>> = {
  'cut off': { ...cutOff, ways: ['list', 'balancer'] },
  'cut off, as a follower': { ...cutOff, victim: 'follower', ways: [] },
  frozen: { ...frozen, ways: ['list', 'proxy', 'name'] },
  'frozen, as a follower': { ...frozen, victim: 'follower', ways: [] },

  unreachable: {
    ways: ['discovery', 'balancer'],
    begin: ({ network }) => Object.assign(network, { isDropping: true }),
  },

  full: {
    ways: ['balancer', 'name'],
    async begin(stage, victim) {
      stage.write(`${victim}.full`, '')
      await expect.poll(() => stage.ask(victim, '/readyz')).toMatch(/^503.*disk/)
    },
    end: (stage, victim) => rmSync(stage.file(`${victim}.full`)),
  },

  'far behind': {
    victim: 'follower',
    ways: ['list', 'proxy'],
    begin({ cluster }, victim) {
      const startMs = performance.now()
      lagging = setInterval(() => {
        const delayMs = LAG_PER_MS * (performance.now() - startMs)
        cluster.links!.set(victim, { delayMs, direction: 'in' })
      }, 20)
      onTestFinished(() => clearInterval(lagging))
    },
    end({ cluster }, victim) {
      clearInterval(lagging)
      // The reset drops what still waits in the links.
      cluster.links!.set(victim, { cut: 'refuse' })
      cluster.links!.set(victim, {})
    },
  },

  'wiped into a new cluster': {
    ways: ['discovery', 'balancer'],
    prepare: (stage) => stage.startForeign(),
    async begin({ cluster, network, foreign }, victim) {
      // The old node ends last. Otherwise, clients would leave its address before they meet the new one.
      network.standIn = portOf(foreign!.urls[0]!)
      await network.whenAllHaveMet()
      await cluster.kill(victim)
    },
    async end({ cluster, foreign }, victim) {
      cluster.start(victim)
      const stranger = foreign!.client()
      expect.soft(await Array.fromAsync(stranger.events())).toEqual([])
      expect.soft(await stranger.queue.groups()).toEqual([])
      // Tokens and versions share one counter, which would show even a lock or value that has ended.
      expect.soft((await stranger.lock('first')).token).toBe(1)
    },
  },

  'an old clients file': {
    ways: ['list', 'balancer'],
    async begin(stage, victim) {
      stage.admit(victim, TOKENS.old)
      await expect.poll(() => stage.ask(victim, '/stats', TOKENS.present)).toMatch(/^401/)
    },
  },

  'errors of a proxy': {
    ways: ['balancer', 'proxy', 'name'],
    async begin({ network }) {
      let count = 0
      const proxy = createServer((incoming, outgoing) => {
        const [status, type, body] = PROXY_ERRORS[count++ % PROXY_ERRORS.length]!
        const headers = { 'content-type': type, ...(status === 503 && { 'retry-after': 3_600 }) }
        incoming.resume().on('end', () => outgoing.writeHead(status, headers).end(body))
      })
      network.standIn = await listen(proxy)
    },
  },

  'a rotated token': {
    ways: ['discovery', 'proxy'],
    async begin(stage) {
      stage.write('token', TOKENS.next)
      for (const id of stage.cluster.ids) stage.admit(id, TOKENS.next)
      for (const id of stage.cluster.ids)
        await expect.poll(() => stage.ask(id, '/stats', TOKENS.present)).toMatch(/^401/)
    },
  },

  'close() at a frozen node': { ...frozen, closesAtOnce: true, ways: ['list', 'balancer'] },
}
