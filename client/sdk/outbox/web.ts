// Stands for the outbox in browsers and edge runtimes. It has the same name as the class in sender.ts.

import { OutboxError } from '../base/outcome.ts'

export const OutboxSender = {
  async open(): Promise<never> {
    throw new OutboxError('outbox_failed', 'an outbox needs a disk, and there is none here')
  },
}
