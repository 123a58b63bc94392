// A backup is compressed only if the command asks for that.

import { statSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { catalogOf } from '../../../../cluster/commands/backup/folder.ts'
import { restored } from '../../../node/data-dir/restore/tools.ts'
import { backup, newFolder, publish, servedNode, shown, through } from './tools.ts'

test('a folder goes on from plain to compressed files and back, and names its newest format', async () => {
  const [node, folder] = [await servedNode(), newFolder()]
  const next = async (from: { url: string }) => {
    await publish(node, 'a', 1, { text: 'x'.repeat(10_000) })
    await backup(from, folder, { checkAll: true })
    const catalog = catalogOf(folder)
    const { label, backup: newest } = (await catalog.newestState())!
    const { size } = statSync(path.join(folder, catalog.chainOf(newest, label).at(-1)!.name))
    return [label!.version, size < 1_000 ? 'compressed' : 'plain']
  }

  const withoutHeader = await through(node, {})
  expect(await next(withoutHeader)).toEqual([2, 'plain'])
  expect(await next(node)).toEqual([3, 'compressed'])
  expect(await next(withoutHeader)).toEqual([3, 'plain'])

  expect(await shown(await restored(folder))).toHaveLength(3)
})
