// The buttons that take a search elsewhere: "Copy link" and "Download".

import { AskError, urlOf } from '../common/ask.mjs'
import { byId, element, setText } from '../common/dom.mjs'
import { counted } from '../common/format.mjs'
import { troubleText } from '../common/trouble.mjs'
import { csvWith, fileOf, NDJSON } from './download.mjs'
import { addressOf } from './query.mjs'

/** @typedef {import('./search.mjs').Search} Search */

const note = byId('shared', HTMLParagraphElement)
const menu = byId('download', HTMLDetailsElement)
const cancel = byId('cancel-download', HTMLButtonElement)

let running = /** @type {AbortController | null} */ (null)
/** It stays valid until the next download, because nothing tells when the browser has saved it. */
let fileUrl = ''

/** @param {() => Search} current */
export function offerSharing(current) {
  byId('copy-link', HTMLButtonElement).addEventListener('click', () => void copyLink(current()))
  for (const choice of menu.querySelectorAll('button')) {
    choice.addEventListener('click', () => void download(current(), choice.value))
  }
  cancel.addEventListener('click', () => running?.abort())
}

export function clearSharingNote() {
  if (running === null) setText(note, '')
}

/** @param {Search} search */
async function copyLink(search) {
  const link = urlOf(addressOf(search.fixedQuery))
  try {
    await navigator.clipboard.writeText(link)
  } catch {
    // Without HTTPS there is no such API. If this fails too, the link stays selected.
    setText(note, link)
    getSelection()?.selectAllChildren(note)
    if (!document.execCommand('copy')) return
  }
  const lacking = search.tally?.later ? ' It leaves out the events from the future.' : ''
  setText(note, `Copied a link with fixed times.${lacking}`)
}

/**
 * @param {Search} search
 * @param {string} extension
 */
async function download(search, extension) {
  running = new AbortController()
  const { signal } = running
  const progressed = (/** @type {number} */ count) =>
    setText(note, `Downloading: ${counted(count, 'event')} so far …`)
  progressed(0)
  showRunning(true)
  try {
    await search.untilPinned(signal)
    const format = extension === 'csv' ? csvWith(await search.fieldNames(signal)) : NDJSON
    const { file, count } = await fileOf(search.matches(signal), format, progressed)
    URL.revokeObjectURL(fileUrl)
    fileUrl = URL.createObjectURL(file)
    element('a', { href: fileUrl, download: `sekali-events.${extension}` }).click()
    const rounded = 'rawJSON' in JSON ? '' : ' This browser rounds numbers of more than 15 digits.'
    setText(note, `Downloaded ${counted(count, 'event')}.${rounded}`)
  } catch (error) {
    const why = error instanceof AskError ? troubleText(error) : String(error)
    setText(note, signal.aborted ? 'The download was cancelled.' : `Nothing was downloaded. ${why}`)
  }
  running = null
  showRunning(false)
}

/** @param {boolean} isRunning */
function showRunning(isRunning) {
  const hadFocus = [menu, cancel].some((one) => one.contains(document.activeElement))
  menu.open = false
  menu.hidden = isRunning
  cancel.hidden = !isRunning
  if (hadFocus) (isRunning ? cancel : menu.querySelector('summary'))?.focus()
}
