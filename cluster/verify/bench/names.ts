// The names that stand on the command line of `npm run bench` and in its results.

export const MODE_NAMES = [
  'single',
  'concurrent',
  'batch',
  'steady',
  'calls',
  'sdk',
  'otlp',
  'shippers',
  'read',
  'find',
  'work',
  'workers',
  'cache',
  'failover',
  'restart',
  'catch-up',
  'learner',
  'size',
  'idle',
  'backup',
  'subscribers',
  'records',
] as const

export type ModeName = (typeof MODE_NAMES)[number]

/** The name of this system, in tables and in the names of directories. */
export const OUR_NAME = 'sekali'
export const NOT_DURABLE = 'fsync off'
