// The example applications, outside the clone and on the built packages, while everything around them fails.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { test } from '../fixture.ts'
import { drawn, IS_FULL, volume } from '../volume.ts'
import { Project, ROOT, tarball } from './project.ts'
import { startPostgres, startProxy } from './services.ts'

const JOBS_PER_FAULT = volume(200, 400)
const PYTHON = 'venv/bin/python'

async function installPython(project, env) {
  cpSync(path.join(ROOT, 'docs/examples/outbox.py'), path.join(project.directory, 'outbox.py'))
  await project.run('python3', ['-m', 'venv', 'venv'])
  await project.run('venv/bin/pip', ['install', '-r', 'requirements.txt', `${ROOT}/client/python`])
  await project.run(PYTHON, ['outbox.py', 'init'], env)
}

const BAD_PYTHON_ROW = `(event) VALUES ('{"topic":"payments","event_id":"bad","payload":5}')`

const APPLICATIONS = {
  hono: {
    table: 'bookings',
    badRow: `VALUES ('outdated', '{"sum":5}')`,
    install: (project) =>
      project.run('npm', ['install', '--no-audit', '--no-fund', tarball('sekali-client')]),
    command: (part) => [process.execPath, `${part}.ts`],
  },
  django: {
    table: 'shop_booking',
    badRow: BAD_PYTHON_ROW,
    async install(project, env) {
      await installPython(project, env)
      await project.run(PYTHON, ['manage.py', 'migrate', '--run-syncdb'], env)
    },
    command(part, port) {
      const words = {
        server: ['manage.py', 'runserver', '--noreload', port],
        relay: ['outbox.py'],
        worker: ['manage.py', 'work'],
      }
      return [PYTHON, ...words[part]]
    },
  },
  fastapi: {
    table: 'bookings',
    badRow: BAD_PYTHON_ROW,
    install: installPython,
    command: (part, port) =>
      part === 'relay'
        ? [PYTHON, 'outbox.py']
        : [PYTHON, '-m', 'uvicorn', 'shop:app', '--port', part === 'server' ? port : '0'],
    // uvicorn raises the signal again when its lifespan has ended.
    stopsWith: 'SIGTERM',
  },
}

/** Each booking takes so long that a fault meets jobs at work. */
const slowDown = (table) => `
  CREATE FUNCTION slow() RETURNS trigger AS 'BEGIN PERFORM pg_sleep(0.15); RETURN NEW; END' LANGUAGE plpgsql;
  CREATE TRIGGER slow BEFORE INSERT ON ${table} FOR EACH ROW EXECUTE FUNCTION slow()`

test.for(drawn(Object.keys(APPLICATIONS), 1))(
  '%s books each job once',
  async (name, { cluster, sekali, directory, teardown }) => {
    const { table, badRow, install, command, stopsWith = 0 } = APPLICATIONS[name]
    const project = new Project()
    teardown.add(() => project.remove())
    const database = await startPostgres(directory, cluster.ports.spare())
    teardown.add(database.stop)
    const proxy = await startProxy(cluster.urls)
    teardown.add(proxy.close)
    const env = {
      ...process.env,
      ...database.env,
      SEKALI_NODES: proxy.url,
      PORT: `${cluster.ports.spare()}`,
    }
    cpSync(path.join(ROOT, 'docs/examples', name), project.directory, { recursive: true })
    await install(project, env)

    const outputs = []
    const start = (part) => {
      const [program, ...args] = command(part, env.PORT)
      const child = spawn(program, args, {
        cwd: project.directory,
        env,
        stdio: ['ignore', 'pipe', 'ignore'],
      })
      const place = outputs.push('') - 1
      child.stdout.on('data', (text) => (outputs[place] += text))
      teardown.add(() => child.kill('SIGKILL'))
      return child
    }
    const deliveriesOf = (fault) =>
      Array.from(outputs.join().matchAll(`booked ${fault}-\\d+ in delivery (\\d+)`), ([, count]) =>
        Number(count),
      )
    const order = (id, amount) =>
      fetch(`http://127.0.0.1:${env.PORT}/orders/${id}`, {
        method: 'PUT',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ amount }),
      }).then(({ status }) => status)
    start('server')
    await expect.poll(() => order('invalid', -1)).toBe(422)
    await database.query(slowDown(table))
    await database.query(`INSERT INTO outbox ${badRow}`)
    start('relay')
    const workers = [start('worker'), start('worker')]
    const replace = async (signal) => {
      const old = workers.shift()
      workers.push(start('worker'))
      old.kill(signal)
      await once(old, 'close')
      return old.exitCode ?? old.signalCode
    }

    const faults = {
      deploy: async () =>
        expect([await replace('SIGTERM'), await replace('SIGTERM')]).toEqual([
          stopsWith,
          stopsWith,
        ]),
      database: database.restart,
      async proxy() {
        for (const status of [404, 502]) {
          Object.assign(proxy, { status, refused: 0 })
          await expect.poll(() => proxy.refused).toBeGreaterThan(30)
        }
        proxy.status = null
      },
      leader: async () => cluster.kill(await cluster.waitForLeader(), 'SIGKILL'),
      crash: () => replace('SIGKILL'),
    }
    let jobs = 0
    for (const [fault, strike] of Object.entries(faults)) {
      const striking = expect
        .poll(() => deliveriesOf(fault).length)
        .toBeGreaterThan(50)
        .then(strike)
      for (let count = 0; count < JOBS_PER_FAULT; count++) {
        jobs += 1
        // A client of the application retries while the database is down.
        await expect.poll(() => order(`${fault}-${count}`, jobs)).toBe(202)
      }
      await striking
      await expect
        .poll(() => sekali.queue.groups(), { interval: 250 })
        .toMatchObject([{ done: jobs, dead: 0 }])
      expect(workers.map(({ exitCode }) => exitCode)).toEqual([null, null])
    }

    expect(await database.query(`SELECT count(*), sum(amount) FROM ${table}`)).toBe(
      `${jobs}|${(jobs * (jobs + 1)) / 2}`,
    )
    await expect.poll(() => database.query(`SELECT refusal LIKE '%payload%' FROM outbox`)).toBe('t')
    for (const fault of ['deploy', 'proxy'])
      expect(deliveriesOf(fault)).toEqual(Array(JOBS_PER_FAULT).fill(1))
  },
)

test.runIf(IS_FULL)(
  'the tests of the FastAPI application pass',
  async ({ newCluster, directory, teardown }) => {
    const cluster = await newCluster({ count: 1 })
    const project = new Project()
    teardown.add(() => project.remove())
    const database = await startPostgres(directory, cluster.ports.spare())
    teardown.add(database.stop)
    const env = { ...database.env, SEKALI_NODES: cluster.urls.join() }
    cpSync(path.join(ROOT, 'docs/examples/fastapi'), project.directory, { recursive: true })
    await installPython(project, env)

    expect(await project.run(PYTHON, ['-m', 'pytest'], env)).toContain('4 passed')
  },
)
