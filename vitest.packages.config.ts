import { defineConfig } from 'vitest/config'
import { retryReporter } from './tests/retry-reporter.ts'

// Apart from vitest.config.ts: these tests install what `npm run build` has made into projects of their own.
export default defineConfig({
  test: {
    include: ['tests/packages/**/*.test.ts'],
    environment: 'node',
    fileParallelism: false,
    testTimeout: 240_000,
    reporters: ['default', retryReporter],
    hookTimeout: 900_000,
  },
})
