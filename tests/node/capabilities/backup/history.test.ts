// Which events a cluster shares with its own past, after several restores.

import { expect, test } from 'vitest'
import {
  HistoryMachine,
  type HistoryOp,
  type Restored,
  withClusterId,
} from '../../../../node/capabilities/backup/history.ts'
import { Trial } from '../../machine/records/trial.ts'

test('a history shares events up to the earliest backup that came after it', () => {
  const trial = new Trial<HistoryOp, null, Restored | string>(
    (records) => new HistoryMachine(records),
  )
  const records = trial.store.of('it')
  const restore = (key: string, position: number) => records.put(key, { position, name: '' })
  const machine = new HistoryMachine(records as never)

  restore('9', 100)
  trial.ask({ type: 'name', key: '9', name: 'a' })
  restore('10', 80)
  machine.load()
  const unnamed = [machine.current, machine.keyWithoutName]
  trial.ask({ type: 'name', key: '10', name: 'b' })
  trial.ask({ type: 'name', key: '10', name: 'too late' })
  restore('11', 90)
  trial.ask({ type: 'name', key: '11', name: 'c' })
  machine.load()

  expect(unnamed).toEqual(['', '10'])
  expect([machine.current, machine.keyWithoutName]).toEqual(['c', null])
  expect(['first', 'a', 'b', 'unknown'].map((name) => machine.sharedWith(name))).toEqual([
    80,
    80,
    90,
    null,
  ])
  expect(machine.sharedWith('c')).toBe(Number.MAX_SAFE_INTEGER)
})

test('the first id of a cluster stays, and is no restore', () => {
  const trial = new Trial<HistoryOp, null, Restored | string>((all) => new HistoryMachine(all))
  const machine = new HistoryMachine(trial.store.of('it') as never)

  trial.ask({ type: 'identify', id: 'a' })
  trial.ask({ type: 'identify', id: 'b' })
  trial.ask({ type: 'name', key: 'cluster', name: 'c' })
  machine.load()

  expect([machine.clusterId, machine.current]).toEqual(['a', null])
})

test('the first history keeps its name when rescues draw new ids', () => {
  const lines = withClusterId(withClusterId(['["backup","cluster",null,"a"]'], 'b'), 'c')
  const trial = new Trial<HistoryOp, null, Restored | string>((all) => new HistoryMachine(all))
  const records = trial.store.of('it')
  for (const [, key, , value] of lines.map((line) => JSON.parse(line))) records.put(key, value)
  records.put('9', { position: 100, name: 'restored' })
  const machine = new HistoryMachine(records as never)
  machine.load()

  expect([machine.clusterId, machine.identity]).toEqual(['c', 'restored'])
  expect(machine.sharedWith('a')).toBe(100)
})
