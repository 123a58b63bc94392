// For a read that wants no text of its events, but should end at the size of a page.

import { PAGE_BYTES_MAX } from '../../events/index.ts'

/** Never written, so it takes no memory. A view of the event would keep its bytes until the read ends. */
const PADDING = new Uint8Array(PAGE_BYTES_MAX)

export const paddingOf = (bytes: number): Uint8Array => PADDING.subarray(0, bytes)
