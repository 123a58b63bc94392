import { tmpdir } from 'node:os'
import path from 'node:path'
import { defineConfig, type TestUserConfig } from 'vitest/config'
import { cpuReporter } from './tests/cpu-reporter.ts'
import { retryReporter } from './tests/retry-reporter.ts'
import { LongestFirst } from './tests/sequencer.ts'
import { volume } from './tests/volume.ts'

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
  testTimeout: 480_000,
  hookTimeout: 480_000,
  expect: { poll: { timeout: 120_000 } },
}

/** Each suite is the folder of its name in tests/. `npm test` has all other files. */
const SUITES = {
  // Real nodes and commands. They need npm, curl and openssl.
  processes: shared,
  // Too much CPU time for `npm test`.
  heavy: shared,
  model: {},
  // Real nodes under faults, and with other people's programs. They mostly wait, unless their volume is full.
  tools: { maxWorkers: volume(3, 1) },
  // It asserts how long calls pause, so nothing runs beside it.
  matrix: { maxWorkers: 1, expect: { poll: { timeout: 40_000 } } },
  // Each test starts a node. With more at once, a node of the suite beside it would need a minute to start.
  released: { maxConcurrency: 4 },
  // They load nodes to their limits, so nothing runs beside them.
  hostile: { maxWorkers: 1 },
  // Installs what `npm run build` has made into new projects.
  packages: { hookTimeout: 900_000 },
  // Needs a Docker engine, and builds an image.
  compose: { maxWorkers: 1, testTimeout: 600_000, hookTimeout: 600_000 },
}

const setupFiles = ['tests/node-buffers.ts']

const project = (name: string, folder: string, extra: object) => ({
  test: {
    name,
    include: [`${folder}/**/*.test.ts`],
    env,
    experimental,
    setupFiles,
    maxWorkers: 2,
    ...patience,
    ...extra,
  },
})

/** `npm test` needs npm and openssl. */
const test: TestUserConfig = {
  reporters: ['default', retryReporter, cpuReporter],
  projects: [
    project('quick', 'tests', {
      exclude: Object.keys(SUITES).map((name) => `tests/${name}/**`),
      setupFiles: [...setupFiles, 'tests/cpu-time.ts'],
      ...shared,
    }),
  ],
}

/** One after the other. `--project NAME` chooses among them. */
const suites = (...names: (keyof typeof SUITES)[]): TestUserConfig => ({
  projects: names.map((name, groupOrder) =>
    project(name, `tests/${name}`, { ...SUITES[name], sequence: { groupOrder } }),
  ),
})

/** Chosen by `--mode`. */
const MODES: Record<string, TestUserConfig> = {
  test,
  processes: { ...suites('processes', 'heavy', 'model'), sequence: { sequencer: LongestFirst } },
  tools: suites('tools', 'matrix', 'released', 'hostile'),
  packages: suites('packages'),
  // Each test goes on with the containers of the one before.
  compose: { ...suites('compose'), bail: 1 },
  // Nothing is counted on other threads, so only the simulations that run in the test's thread take part.
  coverage: {
    maxWorkers: 2,
    ...patience,
    include: [
      'tests/{,heavy/}raft/**/*.test.ts',
      'tests/{,heavy/}simulation/{example,crash-points,all-kept-seeds}.test.ts',
    ],
    coverage: {
      enabled: true,
      provider: 'v8',
      include: ['raft/**'],
      reporter: ['text'],
      reportOnFailure: true,
      thresholds: { lines: 95, branches: 90 },
    },
  },
}

export default defineConfig(({ mode }) => ({
  test: { reporters: ['default', retryReporter], ...(MODES[mode] ?? test) },
}))
