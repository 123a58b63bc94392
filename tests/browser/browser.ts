// A real browser for tests: Debian's Chromium without a window, and a page in it whose complaints and requests are kept.

import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core'
import { program } from '../programs.ts'

/** Playwright's 30 s are too short for a busy machine. */
const WAIT_MS = 120_000

export function launchBrowser(...args: string[]): Promise<Browser> {
  // Its sandbox needs rights that containers and root do not have; it only ever loads our own pages here.
  return chromium.launch({
    // The full browser renders its own interface for each context, which costs more than our pages do.
    executablePath: program('chromium-headless-shell', 'chromium-headless-shell'),
    chromiumSandbox: false,
    // Without a graphics card, Chromium would emulate one.
    args: ['--disable-gpu', '--disable-software-rasterizer', ...args],
  })
}

export interface Tab {
  readonly page: Page
  /** What the page did wrong: uncaught errors, console errors, refusals of its own policy. */
  readonly complaints: readonly string[]
  /** URLs in the order they were asked for. */
  readonly requested: readonly string[]
}

export async function openTab(browser: Browser, options: BrowserContextOptions = {}): Promise<Tab> {
  const context = await browser.newContext(options)
  context.setDefaultTimeout(WAIT_MS)
  const page = await context.newPage()
  const complaints: string[] = []
  const requested: string[] = []
  page.on('pageerror', (error) => complaints.push(`uncaught: ${error.message}`))
  page.on('console', (message) => {
    if (message.type() === 'error') complaints.push(`console: ${message.text()}`)
  })
  page.on('dialog', (dialog) => {
    complaints.push(`dialog: ${dialog.message()}`)
    void dialog.dismiss()
  })
  page.on('request', (request) => requested.push(request.url()))
  return { page, complaints, requested }
}

/** Chromium has many codes for a server that is gone, by the moment of the request at which it died. */
export const withoutNetworkErrors = (complaints: readonly string[]): string[] =>
  complaints.filter((text) => !text.includes('Failed to load resource: net::ERR_'))
