import { tmpdir } from 'node:os'
import path from 'node:path'
import { defineConfig } from 'vitest/config'
import { retryReporter } from './tests/retry-reporter.ts'

/** All files of a project run in the same few processes, which load our modules once: a third less CPU time. */
const shared = { isolate: false }

/**
 * Node.js itself loads our modules, as it does for a node. Vite would need a third of the CPU time of a simulation,
 * because it turns each use of an import into the call of a getter.
 */
const experimental = { viteModuleRunner: false, nodeLoader: false }

/**
 * For the processes that tests start. With what Node.js has compiled before, they start in half the time. Our commands
 * end when Vitest does, even if it is killed.
 */
const env = {
  NODE_COMPILE_CACHE: path.join(tmpdir(), 'node-compile-cache'),
  STARTER_PID: String(process.pid),
}

/** Only for tests that hang. On a busy machine, a good one may need ten times as long as usual. */
const patience = {
  testTimeout: 240_000,
  hookTimeout: 240_000,
  expect: { poll: { timeout: 60_000 } },
}

// One project a folder, so that `vitest run --project raft` tests one layer alone.
const project = (name: string, include: string[], extra: object = {}) => ({
  test: { name, include, environment: 'node' as const, env, experimental, ...patience, ...extra },
})

export default defineConfig({
  test: {
    maxWorkers: 2,
    reporters: ['default', retryReporter],
    projects: [
      project('raft', ['tests/raft/**/*.test.ts'], shared),
      project('node', ['tests/node/**/*.test.ts'], shared),
      project('client', ['tests/client/**/*.test.ts'], shared),
      project('repository', ['tests/*.test.ts']),
      project('simulation', ['tests/simulation/**/*.test.ts']),
      project('cluster', ['tests/cluster/**/*.test.ts'], shared),
      project('model', ['tests/model/*.test.ts']),
    ],
  },
})
