// The package sekali-client in a browser: bundled by esbuild, it publishes to the node that its page comes from, and follows.

import path from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { launchBrowser, openTab } from '../browser/browser.ts'
import { clusterOfFile } from '../fixture.ts'
import { Project, tarball } from './project.ts'

const project = new Project()
let browser: Browser
const cluster = await clusterOfFile({ count: 1 })

beforeAll(async () => {
  browser = await launchBrowser()
  await project.install(tarball('sekali-client'), 'esbuild')
})

afterAll(async () => {
  await browser?.close()
  project.remove()
})

test('bundled for a page, it publishes to its own origin and follows', async () => {
  project.write(
    'page.js',
    `import { Sekali } from 'sekali-client'
    const sekali = new Sekali({ nodes: location.origin })
    const event = { topic: 'clicks', event_id: 'c-1', payload: { at: location.pathname, id: 9007199254740993n } }
    globalThis.told = (async () => {
      const told = [(await sekali.publish(event)).outcome, (await sekali.publish(event)).outcome]
      for await (const { payload, position } of sekali.follow({ topic: 'clicks', after: 0 })) {
        told.push(payload.at)
        if (position === 1) await sekali.publish({ topic: 'clicks', payload: { at: 'later' } })
        else break
      }
      told.push(String((await sekali.get('clicks', 'c-1')).payload.id))
      const kept = await new Sekali({ nodes: location.origin, outbox: 'file' }).publish(event).catch(({ code }) => code)
      return [...told, kept]
    })()`,
  )
  const esbuild = project.program('esbuild', 'bin/esbuild')
  await project.run(esbuild, ['page.js', '--bundle', '--minify', '--outfile=bundle.js'])
  const { page, complaints } = await openTab(browser)
  // A page and its script beside the node, as a proxy would serve them.
  await page.route('**/shop.html', (route) =>
    route.fulfill({ contentType: 'text/html', body: '<script src="bundle.js"></script>' }),
  )
  await page.route('**/bundle.js', (route) =>
    route.fulfill({ path: path.join(project.directory, 'bundle.js') }),
  )

  await page.goto(`${cluster.urls[0]}/shop.html`)

  const told = await page.evaluate('globalThis.told')
  expect(told).toEqual([
    'accepted',
    'duplicate',
    '/shop.html',
    'later',
    '9007199254740993',
    'outbox_failed',
  ])
  expect(complaints).toEqual([])
})
