// Chooses between two formats of an answer by the header Accept (RFC 9110, section 12.5.1).

import { parseAccept } from 'hono/utils/accept'

/** True if a client names one of the `special` media types, and wants nothing else more. */
export function prefers(
  accept: string | undefined,
  special: readonly string[],
  usual: string,
  version?: string,
): boolean {
  const ranges = parseAccept(accept ?? '').map(({ type, ...range }) => {
    return { ...range, type: type.toLowerCase() }
  })
  const asked = ranges.filter(({ type, params }) => {
    return (
      special.includes(type) && (version === undefined || (params.version ?? version) === version)
    )
  })
  // The most specific range counts, so that `*/*` stands for the usual type, too.
  const ofUsual = [usual, usual.replace(/\/.*/, '/*'), '*/*'].flatMap((name) => {
    return ranges.filter(({ type }) => type === name)
  })
  const quality = Math.max(0, ...asked.map(({ q }) => q))
  return quality > 0 && quality >= (ofUsual[0]?.q ?? 0)
}
