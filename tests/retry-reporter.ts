// No configuration retries a failed test. A single test may, with `{ retry }` and a comment that gives the reason.

import type { Reporter } from 'vitest/node'

export const retryReporter: Reporter = {
  onTestRunEnd(modules) {
    for (const test of modules.flatMap((module) => [...module.children.allTests()])) {
      const retries = test.diagnostic()?.retryCount ?? 0
      if (retries > 0)
        console.log(`RETRIED ${retries} × ${test.module.moduleId} > ${test.fullName}`)
    }
  },
}
