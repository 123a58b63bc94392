// Shows which nodes a client knows, without a call that would make it ask for more.

import { onTestFinished, vi } from 'vitest'
import { Roster } from '../../../../client/sdk/call/roster.ts'

/** The function returns the URLs that the client of the latest call knows now. */
export function watchKnownNodes(): () => string[] {
  const pick = vi.spyOn(Roster.prototype, 'pick')
  onTestFinished(() => pick.mockRestore())
  return () => (pick.mock.contexts.at(-1) as Roster).nodes.map(({ url }) => url)
}
