// The flags and the environment of Node.js for a node, however it is started: `npm start`,
// `sekali node` and the image run the program that the benchmarks measure.

export const NODE_FLAGS = [
  '--enable-source-maps',
  '--disable-warning=ExperimentalWarning',
  // Nodes often share their cores, so V8 gets one helper thread.
  '--v8-pool-size=1',
  // V8 also counts the network buffers that pass through, and would collect too often below 64 MB.
  // With 160, batches gain about 7 %, but hostile requests take a node to the edge of 512 MiB.
  '--initial-heap-size=64',
  // By default, one burst can let the heap grow fourfold before the next major collection. The dead buffers
  // that pile up meanwhile enlarge glibc's heap by up to 60 MB, which it seldom returns. With much less,
  // a busy node spends a tenth of its CPU time on marking.
  '--heap-growing-percent=70',
  // Half of the usual young generation saves memory.
  '--max-semi-space-size=8',
  // Requests in flight survive a scavenge, and V8 would then allocate their successors as old objects.
  '--no-allocation-site-pretenuring',
  // For reading-thread.ts and dead-buffers.ts in node/front/admission/.
  '--expose-gc',
]

/** `ship` runs on every machine, and its heap is small. By default, V8 would take 200 MB for garbage. */
export const FOLLOWER_FLAGS = [
  '--max-semi-space-size=2',
  '--heap-growing-percent=20',
  // For shipper/small-heap.ts.
  '--expose-gc',
  // Optimizing the WebAssembly of the HTTP parser takes more memory than all files together.
  '--liftoff-only',
  '--v8-pool-size=1',
]

/**
 * glibc gives each thread a heap of its own, and a node's buffers pass from thread to thread. With one
 * heap, a leader under load needs 20 to 40 MB less, at the same speed.
 *
 * By default, glibc also learns to keep buffers of up to 32 MiB in that heap, which then never shrinks:
 * a few large requests would leave a node 200 MB larger for good.
 */
export const NODE_ENVIRONMENT = {
  MALLOC_ARENA_MAX: '1',
  MALLOC_MMAP_THRESHOLD_: '786432',
  MALLOC_TRIM_THRESHOLD_: '16777216',
}

/**
 * Replaces this process by itself with these flags. The pid stays, so a supervisor's signals and
 * the exit code need no relay. The user's own flags come last, and win.
 */
export function restartWithNodeFlags(flags = NODE_FLAGS) {
  const { execPath, execArgv, argv, env } = process
  // The IPC channel of a forked process would not survive.
  if (flags.every((flag) => execArgv.includes(flag)) || process.channel !== undefined) return
  const command = [execPath, ...flags, ...execArgv, ...argv.slice(1)]
  process.execve?.(execPath, command, { ...NODE_ENVIRONMENT, ...env })
}
