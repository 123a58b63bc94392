import { tmpdir } from 'node:os'
import path from 'node:path'
import { defineConfig, type TestUserConfig } from 'vitest/config'
import { cpuReporter } from './tests/cpu-reporter.ts'
import { retryReporter } from './tests/retry-reporter.ts'
import { HEAVY, LONG, NEED_MORE_THAN_NPM, PROCESSES, ROTATED } from './tests/suites.ts'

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

const project = (name: string, include: string[], extra: object) => ({
  test: { name, include, env, experimental, ...patience, ...extra },
})

/** `npm test`: every file that no other suite claims. It needs npm and openssl. */
const test: TestUserConfig = {
  maxWorkers: 2,
  reporters: ['default', retryReporter, cpuReporter],
  projects: [
    project('quick', ['tests/**/*.test.ts'], {
      exclude: [...PROCESSES, ...LONG, ...HEAVY, NEED_MORE_THAN_NPM],
      setupFiles: ['tests/cpu-time.ts'],
      ...shared,
    }),
  ],
}

const processesWithout = (exclude: string[]): TestUserConfig => ({
  maxWorkers: 2,
  projects: [
    project('processes', PROCESSES, { exclude, ...shared }),
    project('long', LONG, { exclude, sequence: { groupOrder: 1 } }),
    project('heavy', HEAVY, {
      exclude: [...PROCESSES, ...exclude],
      sequence: { groupOrder: 1 },
      ...shared,
    }),
  ],
})

/** A suite that needs more than npm. Its files run one after the other. */
const suite = (name: string, extra: object): TestUserConfig => ({
  fileParallelism: false,
  projects: [{ test: { name, include: [`tests/${name}/**/*.test.ts`], ...patience, ...extra } }],
})

/** Chosen by `--mode`. */
const MODES: Record<string, TestUserConfig> = {
  test,
  processes: processesWithout([]),
  // The part of it that every CI run has.
  unrotated: processesWithout(ROTATED),
  // Other people's programs (Chromium, Prometheus, syslog-ng …), as Debian packages them.
  tools: suite('tools', {}),
  // Installs what `npm run build` has made into new projects.
  packages: suite('packages', { hookTimeout: 900_000 }),
  // Needs a Docker engine, and builds an image. Each test goes on with the containers of the one before.
  compose: { ...suite('compose', { testTimeout: 600_000, hookTimeout: 600_000 }), bail: 1 },
  // Nothing is counted on other threads, so only the simulations that run in the test's thread take part.
  coverage: {
    maxWorkers: 2,
    ...patience,
    include: [
      'tests/raft/**/*.test.ts',
      'tests/simulation/{example,crash-points,all-kept-seeds}.test.ts',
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
