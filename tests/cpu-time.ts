// Runs before each test file, and notes the CPU time that its process spends on the file (cpu-reporter.ts).

import { afterAll, TestRunner } from 'vitest'

const before = process.cpuUsage()
const { meta } = TestRunner.getCurrentSuite().file

afterAll(() => {
  const { user, system } = process.cpuUsage(before)
  Object.assign(meta, { cpuSeconds: (user + system) / 1e6 })
})
