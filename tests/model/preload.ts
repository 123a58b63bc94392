// Loaded into a node before its program: gives it the clock and the free disk space that the test wants.

import fs from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'

export interface Machine {
  readonly clockOffsetMs: number
  readonly isDiskLow: boolean
}

let machine: Machine = JSON.parse(process.env.MODEL_MACHINE!)
process.on('message', (next: Machine) => {
  machine = next
  process.send!('done')
})
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'))
process.channel?.unref() // Worker threads load this file, too.

const { now } = Date
Date.now = () => now() + machine.clockOffsetMs

const { statfs } = fs
Object.assign(fs, {
  statfs: async (path: string) => ({
    ...(await statfs(path)),
    ...(machine.isDiskLow && { bavail: 1 }),
  }),
})
syncBuiltinESMExports()
