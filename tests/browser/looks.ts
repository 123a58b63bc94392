// Checks what a page shows at this moment. The page must be opened with `bypassCSP`, or axe cannot run in it.
// `SCREENSHOTS=FOLDER` keeps a picture of it.

import path from 'node:path'
import axe from 'axe-core'
import type { Page } from 'playwright-core'
import { expect } from 'vitest'

const { SCREENSHOTS } = process.env

/** axe finds no fault, and nothing is wider than the window. */
export async function checkLooks(page: Page, name: string): Promise<void> {
  if (SCREENSHOTS !== undefined) {
    await page.screenshot({ path: path.join(SCREENSHOTS, `${name}.png`) })
  }
  await page.evaluate(axe.source)
  const { violations } = (await page.evaluate('axe.run()')) as axe.AxeResults
  const faults = violations.map(({ id, nodes }) => [id, nodes[0]!.html, nodes[0]!.failureSummary])
  expect(faults, name).toEqual([])
  const width = await page.evaluate('document.documentElement.scrollWidth')
  expect(width, name).toBeLessThanOrEqual(page.viewportSize()!.width)
}
