// Every effect of the script is a crash point. The full volume takes all of them.

import { describe, expect, test } from 'vitest'
import { volume } from '../volume.ts'
import { CRASH_MODES, runCrashPoint } from './faults/crash-points.ts'

const STRIDE = volume(80, 1)

describe('a scripted run, struck at an effect', () => {
  test.each(CRASH_MODES)(
    '%s: nothing is lost and all agree',
    async (mode) => {
      const effects = await runCrashPoint({ effect: null, mode })
      const broken: string[] = []

      for (let effect = CRASH_MODES.indexOf(mode); effect < effects; effect += STRIDE)
        await runCrashPoint({ effect, mode }).catch((error) => broken.push(`${effect}: ${error}`))

      expect(effects).toBeGreaterThan(500)
      expect(broken).toEqual([])
    },
    volume(900_000, 7_200_000),
  )
})
