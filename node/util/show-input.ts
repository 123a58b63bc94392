// Makes text from clients safe to show in logs, terminals and error messages. Some characters could
// change what a terminal shows, so their codes are shown instead. Long texts are cut.

export const SHOWN_CHARACTERS_MAX = 64
const BEGINNING = new RegExp(`^.{0,${SHOWN_CHARACTERS_MAX}}`, 'su')

/** These characters could change what a terminal shows, or are no valid text. */
const UNFIT = /[\p{Cc}\p{Cf}\p{Cs}\u2028\u2029]/gu

export function showInput(text: string): string {
  const [head] = BEGINNING.exec(text)!
  const cut = head.length < text.length ? '…' : ''
  return head.replace(UNFIT, escapeCharacter) + cut
}

/** The same JSON value. JSON.stringify leaves C1 controls and bidi overrides as they are. */
export const terminalSafe = (json: string): string =>
  json.replace(UNFIT, (character) => character.replace(/./gs, escapeUnit))

const escapeUnit = (unit: string): string =>
  `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`

function escapeCharacter(character: string): string {
  return `\\u{${character.codePointAt(0)!.toString(16)}}`
}
