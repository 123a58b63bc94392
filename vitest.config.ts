import { globSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { defineConfig, type TestUserConfig } from 'vitest/config'
import { cpuReporter } from './tests/cpu-reporter.ts'
import { volume } from './tests/volume.ts'

/** All files of a project run in the same few processes, which load our modules once: a third less CPU time. */
const shared = { isolate: false }

/**
 * Node.js itself loads our modules, as it does for a node. Vite would need a third of the CPU time of a simulation,
 * because it turns each use of an import into the call of a getter.
 */
const experimental = { viteModuleRunner: false, nodeLoader: false }

/**
 * For the workers, and the processes that tests start. With what Node.js has compiled before, they start in half the
 * time. Our commands end when Vitest does, even if it is killed.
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

const SLOW_FILES = volume('*.slow.test.ts', '*.{slow,full}.test.ts')

/** At the full volume, these tests judge speed. */
const quietIfFull = { maxWorkers: volume(2, 1) }

/** By folder of tests/, what its slow files need besides the defaults. */
const FOLDERS: Record<string, object> = {
  raft: shared,
  node: shared,
  client: shared,
  cluster: shared,
  simulation: shared,
  docs: shared,
  damage: quietIfFull,
  failover: quietIfFull,
  interop: quietIfFull,
  browser: quietIfFull,
  // It asserts how long calls pause, so nothing runs beside it.
  matrix: { maxWorkers: 1, expect: { poll: { timeout: 40_000 } } },
  // Each test starts a node. With more at once, a node of the part beside it would need a minute to start.
  released: { maxConcurrency: 2 },
  // They load nodes to their limits.
  hostile: { maxWorkers: 1 },
  // Installs what `npm run build` has made into new projects.
  packages: { hookTimeout: 900_000 },
  // Needs a Docker engine, and builds an image. Each test goes on with the containers of the one before.
  compose: { maxWorkers: 1, bail: 1, testTimeout: 600_000, hookTimeout: 600_000 },
}

const setupFiles = ['tests/node-buffers.ts', 'tests/equal-bytes.ts', 'tests/compile-cache.ts']

const project = (name: string, files: string, extra: object = {}) => ({
  test: {
    name,
    include: [files],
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
  reporters: ['default', cpuReporter],
  projects: [
    project('quick', 'tests/**/*.test.ts', {
      exclude: ['**/*.{slow,full}.test.ts'],
      setupFiles: [...setupFiles, 'tests/cpu-time.ts'],
      ...shared,
    }),
  ],
}

/** One project for each folder. They run one after the other. */
const slow: TestUserConfig = {
  projects: globSync('*/', { cwd: path.join(import.meta.dirname, 'tests'), withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }, groupOrder) =>
      project(name, `tests/${name}/**/${SLOW_FILES}`, {
        ...FOLDERS[name],
        sequence: { groupOrder },
      }),
    ),
}

/** Nothing is counted on other threads, so only the simulations that run in the test's thread take part. */
const coverage: TestUserConfig = {
  maxWorkers: 2,
  ...patience,
  include: [
    'tests/raft/**/*.test.ts',
    'tests/simulation/{example,storms,scenarios.slow,crash-points.slow}.test.ts',
  ],
  coverage: {
    enabled: true,
    provider: 'v8',
    include: ['raft/**'],
    reporter: ['text'],
    reportOnFailure: true,
    thresholds: { lines: 95, branches: 90 },
  },
}

/** Chosen by `--mode`. */
const MODES: Record<string, TestUserConfig> = { test, slow, coverage }

export default defineConfig(({ mode }) => ({ test: MODES[mode] ?? test }))
