// Calls a callback of the program from a loop that must go on, whatever the callback does.

/** It does not wait for a promise that the callback returns. `instead` runs if the callback fails. */
export function guarded(name: string, callback: () => unknown, instead?: () => void): void {
  const call = async (): Promise<unknown> => callback()
  call().catch((error) => {
    warn(`${name} has failed`, error)
    instead?.()
  })
}

/** `what` may contain %, so it stays out of the format. */
export function warn(what: string, error: unknown): void {
  try {
    console.warn('sekali: %s:', what, error)
  } catch {
    console.warn('sekali: %s:', what, 'an error that cannot be printed')
  }
}
