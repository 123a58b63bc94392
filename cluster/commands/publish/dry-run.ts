// `--dry-run`: shows the first records as they would be published, and reads on to count the others.

import type { Source, SourceItem } from '../../shipper/outgoing.ts'
import { PAYLOADS_AS_TEXT } from '../common/payload-text.ts'
import { print, say } from '../common/terminal.ts'

const SHOWN = 10

/** Returns the exit code that a publish would have if the cluster took everything. */
export async function dryRun(source: Source): Promise<number> {
  let [shown, errors] = [0, 0]
  const take = (item: SourceItem): void => {
    if (item.type === 'barrier') item.next().forEach(take)
    else if (item.type === 'bad' && ++errors <= SHOWN) say(`${item.place}: ${item.reason}`)
    else if (item.type === 'event' && ++shown <= SHOWN) {
      const { timestamp = 'the time of the publish', payload } = item.event
      print(`${item.place}  ${timestamp}  ${PAYLOADS_AS_TEXT.stringifyPayload!(payload!)}`)
    }
  }
  for await (const item of source) take(item)
  return errors === 0 ? 0 : 1
}
