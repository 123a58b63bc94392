// For long polls: a client sends a request, and the node answers only when there is a new event, or
// when the time is over.

import type { OnGone } from '../../../front/api.ts'
import type { Wanted } from './sink.ts'
import { NOTICE } from './stream-text.ts'
import type { Subscribers } from './subscribers.ts'

export function firstEvent(
  subscribers: Subscribers,
  wanted: Omit<Wanted, 'format'>,
  onGone: OnGone,
): Promise<boolean> {
  return new Promise((resolve) => {
    const settle = (found: boolean): void => {
      subscription.close()
      resolve(found)
    }
    const subscription = subscribers.add(
      { ...wanted, format: NOTICE },
      {
        begin: () => {},
        take: () => {
          settle(true)
          return false
        },
        idle: () => {},
        end: () => settle(false),
      },
    )
    onGone(() => settle(false))
  })
}
