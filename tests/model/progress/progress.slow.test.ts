// Every job gets its turn, and every limit has a remedy that works.

import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import { expect, onTestFinished, test } from 'vitest'
import { drawn, IS_FULL, volume } from '../../volume.ts'

async function outcomeWith(edits, ofBacklogs = false) {
  const workerData = { edits, ofBacklogs, seeds: ofBacklogs ? volume(3, 40) : volume(20, 400) }
  const thread = new Worker(new URL('thread.ts', import.meta.url), { workerData })
  onTestFinished(() => thread.terminate())
  const [outcome] = await once(thread, 'message')
  return outcome
}

test('the queue makes progress, and the histories reach every limit', async () => {
  expect(await outcomeWith([])).toEqual({
    violation: null,
    remedies: [
      'DELETE',
      'Erase',
      'discard dead',
      'discard retrying',
      'discard source',
      'redrive dead',
      'redrive retrying',
      'repeat redrive',
      'workers finish',
    ],
  })
})

test('groups that read ahead leave room for a redrive, a replay and a scheduled job', async () => {
  expect(await outcomeWith([], true)).toEqual({ violation: null, remedies: ['repeat redrive'] })
})

test.runIf(IS_FULL)('it finds the planted bug: reading ahead takes all room', async () => {
  const file = 'node/capabilities/queue/local/waiting-workers.ts'
  const edit = { file, find: 'roomForNew(group, aheadBytes)', put: 'roomForNew(group)' }

  expect((await outcomeWith([edit], true)).violation).toMatch(/has no room|is full/)
})

test.for(
  drawn(
    [
      {
        bug: 'a redrive hides that it has stopped early',
        file: 'routes/steering-routes.ts',
        find: '...(stoppedEarly &&',
        put: '...(false &&',
        violation: 'stops early in silence',
      },
      {
        bug: 'retries always go first',
        file: 'replicated/ready.ts',
        find: 'return isWaitingNext ?',
        put: 'return false ?',
        violation: 'starves',
      },
      {
        bug: 'the oldest retries always go first',
        file: 'replicated/message.ts',
        find: 'rankOf(one) - rankOf(other)',
        put: '0',
        violation: 'starves while it is retrying',
      },
      {
        bug: 'dead messages take the room of live ones',
        file: 'replicated/room.ts',
        find: 'old.heavyDeadLetters ?',
        put: 'true ?',
        violation: /is full with|had room|starves/,
      },
      {
        bug: 'too many dead messages stop a redrive',
        file: 'replicated/steering.ts',
        find: 'countFitting(keys, groups.roomOf(group))',
        put: 'countFitting(keys, groups.roomForNew(group))',
        violation: /a redrive ran 0|the remedy does not work/,
      },
      {
        bug: 'an erased job keeps its place among the cancellations',
        file: 'local/forgotten-marks.ts',
        find: '!kept.has(position)',
        put: 'false',
        violation: 'the remedy does not work',
      },
      {
        bug: 'the held jobs of a source do not count',
        file: 'replicated/turns.ts',
        find: "if (message.state === 'held') tenant.held += sign",
        put: '',
        violation: 'although it runs more jobs',
      },
      {
        bug: 'the jobs of one take do not count',
        file: 'replicated/group.ts',
        find: 'ready.turns?.countHeld(sign, message)',
        put: '',
        violation: /although it runs more jobs|twice in one round/,
      },
      {
        bug: 'a tie goes to the oldest job',
        file: 'replicated/turns.ts',
        find: 'record?.turn ?? turnOf(next)',
        put: 'turnOf(next)',
        violation: /twice in one round|starves/,
      },
      {
        bug: 'new sources always skip the round',
        file: 'replicated/turns.ts',
        find: '(maySkip && ',
        put: '(',
        violation: 'starves',
      },
      {
        bug: 'the retries of a source always go before its waiting jobs',
        file: 'replicated/turns.ts',
        find: 'this.#recordOf(tenant)?.isWaitingNext ?',
        put: 'false ?',
        violation: 'starves while it is waiting',
      },
      {
        bug: 'a backlog fills the group',
        file: 'replicated/stock.ts',
        find: 'group.readsAhead ? whichPark',
        put: 'false ? whichPark',
        violation: 'does not load',
      },
      {
        bug: 'nobody loads while all workers are busy',
        file: 'local/queue-service.ts',
        find: 'this.#activated(group).loader.start()',
        put: 'null',
        violation: 'does not load',
      },
    ],
    1,
  ),
)('it finds the planted bug: $bug', async ({ file, find, put, violation }) => {
  const outcome = await outcomeWith([{ file: `node/capabilities/queue/${file}`, find, put }])
  expect(outcome.violation).toMatch(violation)
})
