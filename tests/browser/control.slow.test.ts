// The buttons of the page that kill and restart a node, in a real browser, in front of `sekali start`.

import { spawn } from 'node:child_process'
import path from 'node:path'
import { expect } from 'vitest'
import { until } from '../cluster/follow-world.ts'
import { test } from '../fixture.ts'
import { launchBrowser, openTab, withoutNetworkErrors } from './browser.ts'

const START = path.join(import.meta.dirname, '../../cluster/commands/start.ts')

test('a button kills the leader, and another one brings it back', async ({
  directory,
  ports,
  teardown,
}) => {
  const { basePort } = ports
  const options = ['--data', path.join(directory, 'data'), '--base-port', String(basePort)]
  const started = spawn(process.execPath, [START, ...options], { stdio: 'ignore' })
  const ended = new Promise((resolve) => started.once('exit', resolve))
  const browser = await launchBrowser()
  teardown.add(async () => {
    await browser.close()
    started.kill('SIGINT')
    await ended
  })
  const url = `http://127.0.0.1:${basePort}`
  await until('n1 is ready', () =>
    fetch(`${url}/readyz`).then(
      ({ ok }) => ok,
      () => false,
    ),
  )
  const { page, complaints } = await openTab(browser)
  await page.goto(url)
  const title = page.getByRole('heading', { level: 1 })
  await title.filter({ hasText: /^n\d is the leader in term \d+\.$/ }).waitFor()
  const leader = (await title.textContent())!.slice(0, 2)

  await page.getByRole('button', { name: `Kill ${leader}` }).click()
  await title.filter({ hasText: /No leader|does not answer/ }).waitFor()
  await page.getByRole('button', { name: `Restart ${leader}` }).click()
  await title.filter({ hasText: /^n\d is the leader in term \d+\.$/ }).waitFor()

  expect(withoutNetworkErrors(complaints)).toEqual([])
})
