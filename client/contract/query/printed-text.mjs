// Takes apart what the command or the explorer has printed of an event: between its columns, and where
// they have shortened a text or replaced a character.
//
// Invariant: each part stands unbroken in one of the forms that node/machine/search/printed.ts knows.

import { CODE_REST } from '../logs/colours.mjs'

const BETWEEN = new RegExp(
  [
    String.raw`(?:\x1b|\\{1,2}u001[bB]|\\u\{1b\})${CODE_REST}`,
    String.raw`\\u\{[\da-fA-F]{1,6}\}|\\u0000`,
    String.raw`[…\p{Cc}\p{Cs}\ufffd]`,
    String.raw`\s\s`,
    // This fingerprint is in no stored text.
    String.raw`(?<="key_from":")[\da-f]+(?!\w)`,
    // `--json` moves the payload to the end of the event.
    ',(?="(?:payload|received_at)":)|(?<=[}])[}](?=\\s*$)',
  ].join('|'),
  'u',
)

/**
 * @param {string} text
 * @returns {string[]} without repeats
 */
export function printedParts(text) {
  const parts = text.split(BETWEEN).map((part) =>
    part
      .trim()
      // JavaScript prints keys that are integers first, so another member may be the last one.
      .replace(/,$/, '')
      .replace(/^"([^"]*)"$/, '$1')
      .trim(),
  )
  return [...new Set(parts)].filter((part) => /[^\s"{}[\],:=.\\]/.test(part))
}
