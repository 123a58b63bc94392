// The part of an unfolded row that shows the state of its event in each consumer group.

import { AskError, ask } from '../common/ask.mjs'
import { element } from '../common/dom.mjs'
import { address, groupLink, linksOf, stateOf } from '../common/job.mjs'
import { troubleText } from '../common/trouble.mjs'

/** @typedef {import('../../../../client/contract/api/queue-states.ts').MessagesAnswer} Answer */

/**
 * It stays empty for an event without a group, as most log lines are.
 * @param {import('./fields.mjs').StoredEvent} event
 */
export function jobsOf({ topic, position }) {
  const list = element('div', { class: 'row-jobs' })
  ask(address('/queue/messages', { topic, position })).then(
    (answer) => {
      for (const status of /** @type {Answer} */ (answer).messages)
        list.append(
          element('div', { class: 'row' }, groupLink(status), stateOf(status), ...linksOf(status)),
        )
    },
    (error) => {
      if (!(error instanceof AskError)) throw error
      list.append(
        element(
          'p',
          { class: 'hint' },
          `Its state in the queue is not known. ${troubleText(error)}`,
        ),
      )
    },
  )
  return list
}
