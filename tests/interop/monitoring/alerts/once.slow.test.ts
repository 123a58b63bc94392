// promtool lives through a healthy day, and then through five hours in which a fault comes and goes.

import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { directoryOfFile } from '../../../fixture.ts'
import { MONITORING } from '../../../node/capabilities/operate/metrics/dashboard.ts'
import { program, run } from '../../../programs.ts'
import { drawn } from '../../../volume.ts'
import { INCIDENTS } from './incidents.ts'

/** In minutes. */
const DAY = 1_440
const INCIDENT = 300
const END = DAY + INCIDENT + 45

const cwd = directoryOfFile()
const rules = ['sekali.rules.yml', 'logs.rules.yml'].flatMap((file) =>
  readFileSync(path.join(MONITORING, file), 'utf8').match(/^ {6}- .*\n(?: {8}.*\n)+/gm),
)
const alerts = rules.flatMap((rule) => /- alert: (\w+)/.exec(rule)?.[1] ?? [])

/** Lulls of eight minutes. */
const isFaulty = (minute) => minute > DAY && minute < DAY + INCIDENT && (minute - DAY) % 80 < 72

function inputOf(alert, [selector, valueAt]) {
  const job = alert.startsWith('Logs') ? 'sekali-errors' : 'sekali'
  const [name, labels = '}'] = selector.split('{')
  const values = []
  for (let minute = 0; minute <= END; minute++)
    values.push(valueAt(minute, isFaulty(minute), values.at(-1) ?? 0) ?? 'stale')
  return { series: `${name}{job="${job}",instance="n1",${labels}`, values: values.join(' ') }
}

function live(alert, tamper = (text) => text) {
  const own = rules.filter(
    (rule) =>
      rule.includes(`alert: ${alert}\n`) ||
      (alert.startsWith('Logs') && rule.includes('- record: ')),
  )
  writeFileSync(
    path.join(cwd, 'rules.yml'),
    tamper(`groups:\n  - name: one\n    rules:\n${own.join('')}`),
  )
  const firing = 'ALERTS{alertstate="firing"}'
  const starts = `sum(count_over_time((${firing} unless ${firing} offset 1m)[1d:1m]))`
  const at = (minute, expr, exp_samples) => ({ eval_time: `${minute}m`, expr, exp_samples })
  const scenario = {
    interval: '1m',
    input_series: Object.entries(INCIDENTS[alert]).map((series) => inputOf(alert, series)),
    promql_expr_test: [
      at(DAY, starts, []),
      at(END, starts, [{ labels: '{}', value: 1 }]),
      at(END, firing, []),
    ],
  }
  writeFileSync(
    path.join(cwd, 'test.yml'),
    JSON.stringify({ rule_files: ['rules.yml'], tests: [scenario] }),
  )
  return run(program('promtool', 'prometheus'), ['test', 'rules', 'test.yml'], { cwd })
}

test('each alert has an incident', () => {
  expect(Object.keys(INCIDENTS).sort()).toEqual(alerts.toSorted())
})

test.each(drawn(alerts, 8))(
  '%s is silent on the healthy day, fires once in the incident, and ends',
  async (alert) => {
    expect((await live(alert)).output).toContain('SUCCESS')
  },
)

test('a rule that ends in each lull fails', async () => {
  const { output } = await live('SekaliNodeDown', (text) => text.replace(/keep_firing_for.*/, ''))

  expect(output).toContain('got: {} 4E+00')
})
