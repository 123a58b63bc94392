// Zoo: new, duplicate or conflict: the dedup state machine.

import { node, type Plant } from './plant.ts'

export const DECIDING: readonly Plant[] = [
  node(
    'machine/events/event-writer.ts',
    'what was accepted does not reach the filter before the store',
    'this.#filter.addHashes(decision.filterHashes)',
    '',
  ),
  node(
    'machine/ids/key-filter.ts',
    'the filter rules out what it has not read yet',
    'if (!this.#complete) return true',
    '',
  ),
  node(
    'machine/events/decide.ts',
    'a duplicate of an event that is in flight in the same entry is accepted',
    'this.#known[dedup] = all',
    'void all',
  ),
  node(
    'machine/events/decide.ts',
    'in redo an event is a duplicate of itself',
    'newestUpTo(known, next - 1)',
    'newestUpTo(known, next)',
  ),
  node(
    'machine/events/decide.ts',
    'conflicts are not told',
    'flags[place] = differs ? CONFLICT : DUPLICATE',
    'flags[place] = DUPLICATE',
  ),
  node(
    'machine/events/decide.ts',
    'what was stored is remembered for the last fifty events only',
    'if (known !== undefined && at < known.length) {',
    'if (known !== undefined && at < known.length && positionIn(known, at) >= next - 50) {',
  ),
  node(
    'machine/formats/command.ts',
    'time is read when an entry is applied, not when it was made',
    'const head = new Uint8Array(command.subarray(0, COMMAND_HEAD_BYTES))',
    'const head = new Uint8Array(command.subarray(0, COMMAND_HEAD_BYTES))\n  writeUint48(head, 1, Math.floor(performance.now() * 1000))',
  ),
  node(
    'machine/events/event-writer.ts',
    'an entry is decided without the ids that are not in the store yet',
    'this.#recent.set(id, value)',
    'void value',
  ),
  node(
    'machine/events/event-writer.ts',
    'recent ids are dropped before they are in the store',
    'this.#unwritten = { batch, decisions, mark }',
    'this.#unwritten = { batch, decisions, mark }\n    this.#recent.trim()',
  ),
  node(
    'machine/replicated-state.ts',
    'a read does not wait for what is not in the store yet',
    'this.stored().then(() => reading(position))',
    'reading(position)',
  ),
  {
    also: {
      file: 'raft/replica.ts',
      find: 'this.#mendIfRejected(this.#applying.tick(ticks))',
      put: '',
    },
    ...node(
      'machine/replicated-state.ts',
      'a checkpoint leaves out what is not in the store yet',
      'await this.stored()\n      await this.#images.write',
      'await this.#images.write',
    ),
  },
]
