// Bugs that the model must find, each with the rule that it breaks. vi.restoreAllMocks() removes them.
// A `seed` saves time: the search begins there.

import { vi } from 'vitest'
import { Session } from '../../../../../client/sdk/call/session.ts'
import { Backlog } from '../../../../../client/sdk/outbox/backlog.ts'
import { OutboxFile } from '../../../../../client/sdk/outbox/file.ts'
import { PendingPublish } from '../../../../../client/sdk/publish/pending-publish.ts'
import { Sender } from '../../../../../client/sdk/publish/sender.ts'
import { FaultyDisk } from './disk.ts'
import { LARGE_EVERY } from './plan.ts'

const LOSS = 'a kept event is stored or handed over'
const ORDER = 'events are stored in the order of the calls'

/** `replacement` gets a function that calls the method, then its object, and then its arguments. */
function patch(target, name, replacement): void {
  const method = target[name]
  vi.spyOn(target, name).mockImplementation(function (this: unknown, ...given) {
    return replacement(method.bind(this), this, ...given)
  })
}

export const PLANTED_BUGS = [
  {
    name: 'a wrong token empties the outbox',
    rule: LOSS,
    plant: () =>
      patch(Sender.prototype, 'resend', async (resend, _, events, span) => {
        const ended = await resend(events, span)
        const isRefused = ended.failure?.error.code === 'unauthenticated'
        return isRefused ? { results: events, failure: null } : ended
      }),
  },
  {
    name: 'new events overtake the outbox',
    rule: ORDER,
    plant: () => patch(Sender.prototype, 'send', (send, _, given) => send({ ...given, number: 0 })),
  },
  {
    name: 'the whole backlog is sent at once',
    rule: 'a backlog is sent in parts',
    seed: LARGE_EVERY,
    plant() {
      const goOn = new WeakMap()
      patch(Backlog.prototype, 'sendNext', (sendNext, backlog, below) => {
        const { promise, resolve } = Promise.withResolvers()
        goOn.set(backlog, resolve)
        return Promise.race([promise, sendNext(below)])
      })
      patch(Sender.prototype, 'resend', (resend, sender, events, span) => {
        if (events.length > 1) goOn.get(sender.resends)(true)
        return resend(events, span)
      })
    },
  },
  {
    name: 'an outbox that was in use stays so',
    rule: 'a free outbox is taken',
    plant() {
      const refused = new WeakSet()
      patch(OutboxFile, 'open', async (open, _, name, settings) => {
        const file = refused.has(settings) ? null : await open(name, settings)
        if (file === null) refused.add(settings)
        return file
      })
    },
  },
  {
    name: 'a write is not synced',
    rule: LOSS,
    plant: () =>
      patch(FaultyDisk.prototype, 'portOf', (portOf, _, process) => {
        const disk = portOf(process)
        const open = async (path) => Object.assign(await disk.open(path), { sync: async () => {} })
        return { ...disk, open }
      }),
  },
  {
    name: 'an abandoned attempt is not fenced',
    rule: ORDER,
    seed: 217,
    plant: () => patch(Session.prototype, 'abandon', () => {}),
  },
  {
    name: 'a shared request goes on with the events of a call that has ended',
    rule: '"not stored" is true',
    seed: 18,
    plant: () => patch(PendingPublish.prototype, 'joinsTry', () => true),
  },
]
