// The life of a production cluster, with the commands that the manual shows and that `sekali init` prints.

import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { connect } from 'node:tls'
import { expect, onTestFinished } from 'vitest'
import { Sekali } from '../../../../client/sekali.ts'
import { isShown } from '../../../docs/doc-shell.ts'
import { commandsOf, pages } from '../../../docs/pages.ts'
import { test } from '../../../fixture.ts'
import { hostOf, Machines } from '../../../machines/machines.ts'
import { IS_FULL } from '../../../volume.ts'

const COMMANDS_MAX = 12
const AS_OPERATOR = '. production/operator.env\n'

function machinesIn(directory: string, port: number): Machines {
  const machines = new Machines(directory, port)
  onTestFinished(() => machines.close())
  return machines
}

const commandsIn = (script: string) => commandsOf(script.split('\n'))

async function publishAsShop(machines: Machines, n: number, id: string): Promise<string> {
  const [token, ca] = [machines.read('shop.token'), machines.read('production/ca.pem')]
  const shop = new Sekali({ nodes: machines.url(n), token, ca })
  const published = shop.publish({ topic: 'orders.new', event_id: id }).finally(() => shop.close())
  return (await published).outcome
}

/** The certificate that a node presents, if a client of this CA accepts it. */
async function servedCertificate(machines: Machines, n: number): Promise<string> {
  const port = Number(new URL(machines.url(n)).port)
  const socket = connect({ host: hostOf(n), port, ca: machines.read('production/ca.pem') })
  await once(socket, 'secureConnect')
  const { fingerprint256 } = socket.getPeerCertificate()
  socket.destroy()
  return fingerprint256
}

test(`the manual leads from empty machines to a first publish in at most ${COMMANDS_MAX} commands`, () => {
  const { blocks } = pages().find(({ file }) => file === 'docs/operations/deployment.md')!
  const commands = blocks.flatMap((block) => block.commands)

  expect(commands.findIndex(({ text }) => text.includes('sekali publish')) + 1).toSatisfy(
    (count) => count > 0 && count <= COMMANDS_MAX,
  )
})

test('a cluster goes from init through a renewal, a replaced machine and a total loss to a restore', async ({
  directory,
  ports,
}) => {
  const machines = machinesIn(directory, ports.basePort)
  const [setUp, addShop] = machines.blocksOf('deployment')
  const [backUp, restore] = machines.blocksOf('backup')
  const runWithSteps = async (command: string) => machines.run(await machines.run(command))

  const [init, ...shown] = commandsIn(setUp!)
  const steps = await machines.run(init!.text)
  expect(commandsIn(steps).map(({ text }) => text)).toEqual(shown.map(({ text }) => text))
  const printed = await machines.run(steps)
  expect(isShown(shown.at(-1)!.shown, printed), printed).toBe(true)

  await machines.run(addShop!)
  await expect.poll(() => publishAsShop(machines, 1, 'first')).toBe('accepted')

  const old = await servedCertificate(machines, 2)
  await runWithSteps(machines.blocksOf('certificates')[0]!)
  const renewed = new X509Certificate(machines.read('production/n2/node.pem')).fingerprint256
  expect(renewed).not.toBe(old)
  await expect.poll(() => servedCertificate(machines, 2)).toBe(renewed)

  machines.lose(3)
  expect(await runWithSteps(machines.blocksOf('members')[0]!)).toMatch(
    /^n1 voter[^·]*· n2 voter[^·]*· n4 voter[^·]*· one node may fail$/m,
  )
  expect(await publishAsShop(machines, 4, 'saved')).toBe('accepted')

  const oldToken = machines.read('production/backup.token')
  await machines.run(`${AS_OPERATOR}npx sekali client rotate backup --days 0`)
  expect(machines.read('production/backup.token')).not.toBe(oldToken)
  for (const n of [1, 2, 4]) await machines.run(`sh production/n${n}/install.sh root@${hostOf(n)}`)
  for (const n of [1, 2, 4]) {
    const stats = `. production/backup.env\ncurl -s --noproxy '*' --cacert production/ca.pem -H "Authorization: Bearer $SEKALI_TOKEN" ${machines.url(n)}/stats`
    await expect.poll(() => machines.run(stats), { interval: 500 }).not.toContain('unauthenticated')
  }
  expect(await machines.run(backUp!)).toContain('complete up to position 3')
  const lostAtMs = Date.now()
  expect(await publishAsShop(machines, 4, 'lost')).toBe('accepted')
  for (const n of [1, 2, 4]) machines.lose(n)

  await runWithSteps(restore!)
  for (const n of [1, 2, 4]) {
    const curl = `curl -s --noproxy '*' --cacert production/ca.pem -o /dev/null -w '%{http_code}'`
    await expect
      .poll(() => machines.run(`${curl} ${machines.url(n)}/readyz || true`), { interval: 500 })
      .toBe('200')
  }
  const journal = readFileSync(machines.pathOn(4, 'journal'), 'utf8')
  const redeliverFromMs = Date.parse(/"redeliver_from":"(.+?)"/.exec(journal)![1]!)
  expect(lostAtMs - redeliverFromMs).toSatisfy((ms) => ms > 0 && ms < 5 * 60_000)
  expect(await publishAsShop(machines, 4, 'saved')).toBe('duplicate')
  expect(await publishAsShop(machines, 4, 'lost')).toBe('accepted')
  expect(await machines.run(`${AS_OPERATOR}npx sekali compare`)).toContain('of 3 nodes')
  expect(readFileSync(machines.pathOn(4, 'journal'), 'utf8')).not.toContain('was not restored')

  await machines.run(`sh production/n1/install.sh root@${hostOf(1)}`)
  expect(readFileSync(machines.pathOn(1, 'etc/sekali/settings'), 'utf8')).not.toContain('RESTORE')
})

test('install.sh gives a machine only its own files, and no others in their place', async ({
  directory,
  ports,
}) => {
  const machines = machinesIn(directory, ports.basePort)
  const init = commandsIn(machines.blocksOf('deployment')[0]!)[0]!.text
  const install = (folder: string) => machines.run(`sh ${folder}/install.sh root@${hostOf(1)}`)
  const etc = (name = '') => machines.pathOn(1, `etc/sekali/${name}`)
  const installed = () => readdirSync(etc()).map((name) => [name, readFileSync(etc(name), 'utf8')])
  await machines.run(`${init}\n${init.replace('production', 'other')}\ncp -R production/n1 copy`)

  await install('production/n1')
  const before = installed()

  const modeOf = (name: string) => (statSync(etc(name)).mode & 0o777).toString(8)
  expect(['', ...readdirSync(etc())].map((name) => `${modeOf(name)} ${name}`).join()).toBe(
    '750 ,640 ca.pem,640 clients.json,640 hooks.json,640 node.key,640 node.pem,640 secret,640 settings',
  )
  await expect(install('production/n2')).rejects.toThrow('this machine is n1, not n2')
  await expect(install('other/n1')).rejects.toThrow('belongs to another cluster')
  await expect(install('copy')).rejects.toThrow('is a broken link')
  await machines.run('echo nonsense > production/clients.json')
  await expect(install('production/n1')).rejects.toThrow('is not JSON')
  expect(installed()).toEqual(before)
})

test('install.sh fails for a node that would not run, or does not', async ({
  directory,
  ports,
}) => {
  const machines = machinesIn(directory, ports.basePort)
  await machines.run(commandsIn(machines.blocksOf('deployment')[0]!)[0]!.text)
  const settings = machines.read('production/n1/settings')
  const install = (line = '') => {
    writeFileSync(`${directory}/production/n1/settings`, `${line}\n${settings}\n`)
    return machines.run(`sh production/n1/install.sh root@${hostOf(1)}`)
  }

  for (const line of ['export LOG_LEVEL=info', 'LOG_LEVEL=info # usual', '# goes on \\'])
    await expect(install(line)).rejects.toThrow('misread line 1 of settings')

  const taken = createServer((socket) => socket.destroy()).listen(ports.basePort, hostOf(1))
  onTestFinished(() => void taken.close())
  await once(taken, 'listening')
  await expect(install()).rejects.toThrow(/EADDRINUSE.*does not listen/s)

  writeFileSync(machines.pathOn(1, 'environment'), `PATH=${machines.pathOn(1, 'srv')}\n`)
  await expect(install()).rejects.toThrow('the service would not find node')
})

test.runIf(IS_FULL)(
  'a restore after a mistaken founding says that it has not happened',
  async ({ directory, ports }) => {
    const machines = machinesIn(directory, ports.basePort)
    const init = `npx sekali init production --hosts ${hostOf(1)}:${ports.basePort}`
    await machines.run(`${await machines.run(init)}mkdir backup`)

    await machines.run(await machines.run(machines.blocksOf('backup')[1]!))

    await expect
      .poll(() => readFileSync(machines.pathOn(1, 'journal'), 'utf8'))
      .toMatch(/empty DATA_DIR.*the backup was not restored/)
  },
)
