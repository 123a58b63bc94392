// Prints where `npm test` spends its CPU time, and names the files that are over their budget. It fails
// nothing, because CPU time depends on the machine. `CPU_FILES=50` prints more files.

import type { Reporter } from 'vitest/node'

/** Two cores have 200 s in the 100 s that `npm test` may take. The rest is for starts and child processes. */
const BUDGET_SECONDS = { all: 150, file: 8 }

export const cpuReporter: Reporter = {
  onTestRunEnd(modules) {
    const files = modules
      .map((module) => ({ name: module.relativeModuleId, seconds: module.meta().cpuSeconds ?? 0 }))
      .sort((one, other) => other.seconds - one.seconds)
    const all = files.reduce((sum, { seconds }) => sum + seconds, 0)
    const line = (name: string, seconds: number, budget: number) =>
      `${seconds.toFixed(1).padStart(7)} s  ${name}${seconds > budget ? `: OVER the budget of ${budget} s` : ''}`
    console.log(line('of CPU time in all', all, BUDGET_SECONDS.all))
    for (const { name, seconds } of files.slice(0, Number(process.env.CPU_FILES ?? 5)))
      console.log(line(name, seconds, BUDGET_SECONDS.file))
  },
}
