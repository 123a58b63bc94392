// Under a trickle of work, a reading thread has too little garbage for V8 to collect it.

import { setFlagsFromString } from 'node:v8'
import { expect, onTestFinished, test } from 'vitest'
import { Reading } from '../../../../node/front/admission/reading.ts'
import { Turns } from '../../../../node/front/admission/turns.ts'
import { volume } from '../../../volume.ts'
import { LITTERING_READER } from './littering-reader.ts'

test('a thread frees a little garbage, too, and does so again and again', async () => {
  setFlagsFromString('--expose-gc')
  const reading = new Reading(new Turns(() => 0), { isSteady: true })
  onTestFinished(() => reading.close())
  const read = (bytes: number) =>
    reading.readElsewhere(LITTERING_READER, new Uint8Array(bytes), undefined)

  for (let round = 0; round < volume(2, 3); round++) {
    expect(await read(100_000)).toBe(1)
    await expect.poll(() => read(0), { interval: 500, timeout: 60_000 }).toBe(0)
  }
})
