// Stands for the outbox in browsers and edge runtimes. It has the same name as the class in outbox.ts.

import { OutboxError } from '../base/outcome.ts'

export class Outbox {
  constructor() {
    throw new OutboxError('outbox_failed', 'an outbox needs a disk, and there is none here')
  }
}
