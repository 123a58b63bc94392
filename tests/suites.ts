// The test files that are too slow for `npm test`.

/** `npm run test:processes`: these start processes or threads, or take long. They need npm, curl and openssl. */
export const PROCESSES = [
  'tests/cluster/{client,follow,hook,payloads,refusals,rejoin,retention,self-repair,setup,shards,testing,windows}.test.ts',
  'tests/cluster/backup/{restore,shards}.test.ts',
  'tests/cluster/{bench/bench,chaos/chaos,cli/run-message}.test.ts',
  'tests/cluster/docs/*.test.ts',
  'tests/cluster/local/{control,guard,node-program,processes}.test.ts',
  'tests/node/http/openapi/tools.test.ts',
  'tests/unused.test.ts',
]

/** The same command runs these afterwards. They keep both cores busy, and would starve real nodes. */
export const LONG = [
  'tests/cluster/publish/parse.test.ts',
  'tests/model/*.test.ts',
  'tests/simulation/{all-kept-seeds,crash-points,scenarios}.test.ts',
  'tests/node/machine/events/histories.test.ts',
]

/** These run beside the long ones. Each needs more than its share of the CPU time of `npm test` (cpu-reporter.ts). */
export const HEAVY = [
  'tests/client/sdk/{cache/cache,push/push,shards}.test.ts',
  'tests/cluster/backup/{folder,forgetting}.test.ts',
  'tests/cluster/{bench/*,ledger/*}.test.ts',
  'tests/layering.test.ts',
  'tests/node/access/{foreign-topics,routes}.test.ts',
  'tests/node/events/{follow/subscribers,routes/subscribe}.test.ts',
  'tests/node/first-release/upgrade.test.ts',
  'tests/node/http/pages.test.ts',
  'tests/node/machine/{dedup-state-machine,purge/purge,search/search}.test.ts',
  'tests/node/{members/routes,operate/metrics}.test.ts',
  'tests/node/{locks/lock,queue/queue}-properties.test.ts',
  'tests/node/retention/{full-disk,rules,voters}.test.ts',
  'tests/raft/{log/damage,log/on-disk,transport/hostile}.test.ts',
  'tests/simulation/damage.test.ts',
]

/** Of the files above, these cost most. CI runs them in a turn of `.ci/turn`, and all others every time. */
export const ROTATED = [
  'tests/cluster/{bench/bench,chaos/chaos,self-repair}.test.ts',
  'tests/model/model.test.ts',
]

/** `npm run test:tools`, `test:packages` and `test:compose`. CI runs them in the turns of `.ci/turn`. */
export const NEED_MORE_THAN_NPM = 'tests/{tools,packages,compose}/**/*.test.ts'
