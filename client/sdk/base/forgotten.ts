// Tells a program that it has missed forgotten events.

/** Up to `position`, some events may be missing. `shard` is set if the client has several. */
export type OnForgotten = (position: number, shard?: number) => void

/** Calls `onForgotten`, or prints a warning, once for each loss. Nodes repeat theirs in each response. */
export function lossReporter(onForgotten: OnForgotten = warnOfLoss): (position: number) => void {
  let told = 0
  return (position) => {
    if (position <= told) return
    told = position
    onForgotten(position)
  }
}

export function lossText(position: number, shard?: number): string {
  const where = shard === undefined ? '' : ` of shard ${shard}`
  return `events were forgotten before they were read; up to position ${position}${where}, some may be missing`
}

export function warnOfLoss(position: number, shard?: number): void {
  console.warn(`sekali: ${lossText(position, shard)}`)
}
