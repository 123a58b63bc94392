// Keeps an exception of the harness apart from the faults of the cluster. Such an exception ends the
// run without a verdict, because clients that fail by themselves prove nothing about the nodes.

import { inspect } from 'node:util'
import { CommandError, UsageError } from '../../commands/common/args.ts'
import { linesOf, say } from '../../commands/common/terminal.ts'

/** EX_SOFTWARE of sysexits.h. A fault of the cluster has 1. */
const EXIT_CODE = 70

/** Returns the exit code of `run`, whose signal aborts at the first uncaught exception. */
export async function inHarness(run: (failure: AbortSignal) => Promise<number>): Promise<number> {
  const failure = new AbortController()
  process.on('uncaughtException', (error) => failure.abort(error))
  try {
    const code = await run(failure.signal)
    failure.signal.throwIfAborted()
    return code
  } catch (error) {
    const isExpected = error instanceof UsageError || error instanceof CommandError
    if (isExpected && !failure.signal.aborted) throw error
    say('ERROR OF THE HARNESS: the run has no verdict, and this is no fault of the cluster')
    for (const line of linesOf(inspect(failure.signal.reason ?? error))) say(line)
    return EXIT_CODE
  }
}

/** For an exception whose catcher would take it for a failure of the network or of a node. */
export function escalate(error: unknown): never {
  queueMicrotask(() => {
    throw error
  })
  throw error
}

/** True for the errors that only a mistake in a program causes. */
export function isBug(error: unknown): boolean {
  const kinds = [TypeError, SyntaxError, ReferenceError, RangeError]
  // fetch() reports a network failure as a TypeError with a cause.
  return kinds.some((kind) => error instanceof kind && error.cause === undefined)
}
