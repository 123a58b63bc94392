// How much slower this machine is now than the one on which a limit in CPU time was set. CPU time grows, too, when a
// machine is busy: its cores share caches and clock, and a virtual one is charged for time that it did not get.

const ITEMS = 4_000
/** CPU time of the work below on a quiet machine with two cores, for which the limits hold. */
const QUIET_MS = 7
/** No limit is stretched further than this. */
const SLOWNESS_MAX = 4

/** 1 on a machine as fast as that one, or faster. The best of a few tries: the first runs code that is not compiled yet. */
export function slowness(): number {
  const best = Math.min(...Array.from({ length: 10 }, workMs))
  return Math.min(SLOWNESS_MAX, Math.max(1, best / QUIET_MS))
}

function workMs(): number {
  const before = process.threadCpuUsage()
  for (let round = 0; round < 5; round += 1) work()
  const { user, system } = process.threadCpuUsage(before)
  return (user + system) / 1_000
}

/** Much like what a node does with a request: text is parsed, sorted and written. */
function work(): void {
  const items = Array.from({ length: ITEMS }, (_, id) => ({
    id: (id * 7_919) % ITEMS,
    text: `${id}`,
  }))
  const parsed: typeof items = JSON.parse(JSON.stringify(items))
  parsed.sort((one, other) => one.id - other.id)
}
