// What the end of a node's process means.

export interface NodeExit {
  readonly id: string
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
  /** True if this program has ended the process. False after a crash. */
  readonly wanted: boolean
  readonly lifeMs: number
  /** The last lines that the node has printed for people, for example why it refused to run. */
  readonly lastWords: readonly string[]
}

/**
 * A node exits with one of these codes if its settings or its data are wrong. Then another start
 * would not help. After any other end (a bug, a broken disk, kill -9), the node is started again.
 */
const REFUSAL_CODE_MIN = 2
const REFUSAL_CODE_MAX = 63
/** Its exit code has other causes, too. */
const REMOVED = { code: 4, words: 'was removed from its cluster' }

export function isRefusal(code: number | null): boolean {
  return code !== null && code >= REFUSAL_CODE_MIN && code <= REFUSAL_CODE_MAX
}

export function wasRemoved({ code, lastWords }: NodeExit): boolean {
  return code === REMOVED.code && lastWords.join().includes(REMOVED.words)
}

/** One sentence that says how a process has ended. */
export function exitText(exit: NodeExit): string {
  const how = exit.signal === null ? `exit code ${exit.code}` : exit.signal
  const words = exit.lastWords.length === 0 ? '' : `: ${exit.lastWords.join('; ')}`
  return `${exit.id} ended (${how})${words}`
}
