// How all pages word and show an outage or a refusal.

import { button, setText } from './dom.mjs'

/** @typedef {import('./ask.mjs').AskError} AskError */

/** A page cannot tell a frozen node from a busy one. */
export const OVERDUE = 'This node does not answer in time. Still waiting …'

/**
 * @param {AskError} error
 * @param {boolean} [isRetried]
 */
export function troubleText({ message, status, isTransient }, isRetried = false) {
  if (status === 401) return 'The node does not accept your token any more. Log in again.'
  return isRetried && isTransient ? `${message} Trying again …` : message
}

/**
 * Makes a banner of a paragraph within `.failure`. After a 401, it offers to log in.
 * @param {HTMLElement} paragraph
 * @returns {(text: string, error?: AskError | null) => void} an empty text hides it
 */
export function bannerIn(paragraph) {
  // The browser asks for a name and a token when the page itself gets a 401.
  const logIn = button({}, () => location.reload(), 'Log in')
  return (text, error) => {
    setText(paragraph, text)
    if (error?.status !== 401) logIn.remove()
    else if (!logIn.isConnected) paragraph.after(logIn)
  }
}
