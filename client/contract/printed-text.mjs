// Takes apart what the command or the explorer has printed of an event. They join keys and values with the
// punctuation of JSON, with dots, `=` or two spaces, and they escape and shorten them.
//
// Invariant: each part of such a text is within one key or value of its event.

const BETWEEN = new RegExp(
  [
    // The explorer does not escape a backslash, so one may stand before an escape or an index.
    String.raw`\\\\u0000|\\\[\d{1,7}\]`,
    String.raw`\\(?:u\{[\da-fA-F]{1,6}\}|u[\da-fA-F]{4}|x[\da-fA-F]{2}|.?)`,
    // The index in a path such as `items[0].sku` is in no key.
    String.raw`\[\d{1,7}\]`,
    String.raw`["{}[\],=…\p{Cc}\p{Cs}\ufffd]`,
    String.raw`\s\s`,
    String.raw`(?<!\d)\.|\.(?!\d)`,
  ].join('|'),
  'su',
)

/**
 * @param {string} text
 * @returns {string[]} without repeats
 */
export function printedParts(text) {
  // Behind the quote that ends a key, JSON has a colon.
  const parts = text.split(BETWEEN).map((part) => part.replace(/^[\s:]+/, '').trimEnd())
  return [...new Set(parts)].filter((part) => part !== '')
}
