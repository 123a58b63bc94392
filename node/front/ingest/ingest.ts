// The write path of every route that takes events in: admission, the caller's rights and rate limit,
// the shard guard, and the proposal. The routes differ in how they decode a body and word a response.

import type { EncodedEvents } from '../../machine/formats/command.ts'
import { CONFLICT, type EntryOutcome } from '../../machine/formats/results.ts'
import type { AddressedOp } from '../../machine/records/contract.ts'
import type { Caller } from '../access/caller.ts'
import { nextTurn } from '../admission/turns.ts'
import type { Node } from '../api.ts'
import type { Deadline } from './deadline.ts'
import { idAt, needRights, type PublishedId } from './published.ts'

export interface Intake {
  /**
   * Reads the body and encodes its events, with `node.reading`. Called only if the request is
   * admitted. Each batch becomes one proposal, so it must keep the limits of one POST /publish.
   */
  readonly read: () => Promise<readonly EncodedEvents[]>
  /** Without it, each batch gets `publishDeadlineMs`. */
  readonly deadline?: Deadline
  /** A batch is stored only if none of these is refused. `read` may add those that the body names. */
  readonly conditions?: readonly AddressedOp[]
}

export interface Ingested {
  readonly batch: EncodedEvents
  readonly firstConflict: PublishedId | undefined
  readonly outcome: EntryOutcome
}

const NOTHING: EntryOutcome = {
  count: 0,
  positions: new Float64Array(0),
  flags: new Uint8Array(0),
  accepted: 0,
}

/**
 * Resolves when all batches are committed, in their order. Rights are checked for all of them before
 * the first proposal. After a later error, earlier batches stay stored.
 */
export async function ingest(node: Node, caller: Caller, intake: Intake): Promise<Ingested[]> {
  const { admission } = node
  admission.requests += 1
  try {
    admission.admit()
    // Throws if the client has already reached its limit.
    caller.countEvents(0)
    const batches = await intake.read()
    for (const batch of batches) {
      if (batch !== batches[0]) await nextTurn()
      await needRights(caller, batch)
    }
    caller.countEvents(batches.reduce((sum, { count }) => sum + count, 0))

    const ingested: Ingested[] = []
    for (const batch of batches) {
      const { outcome } =
        batch.count === 0 ? { outcome: NOTHING } : await propose(node, batch, intake)
      const place = outcome.flags.indexOf(CONFLICT)
      const firstConflict = place === -1 ? undefined : idAt(batch, place)
      ingested.push({ batch, firstConflict, outcome })
    }
    return ingested
  } catch (error) {
    admission.rejected += 1
    throw error
  }
}

function propose(
  { admission, backend, monotonicMs, publishDeadlineMs }: Node,
  batch: EncodedEvents,
  { deadline, conditions }: Intake,
): Promise<{ readonly outcome: EntryOutcome }> {
  const untilMs = deadline?.forCommit() ?? monotonicMs() + publishDeadlineMs
  return admission.run(() => backend.publish(batch, untilMs, conditions))
}
