// What the folder of a cluster holds. It reads the files that ship with sekali, and writes nothing.
//
// A machine gets only what its own folder has or links to: neither the key of the CA nor a token.

import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import type { ClientsFile } from '../../../client/contract/files/clients-file.ts'
import { drawToken } from '../common/tokens.ts'
import { textOf } from './addresses.ts'
import { type Authority, drawKey, issue } from './authority.ts'
import { certifiedNames, type Machine, urlOf } from './machines.ts'
import { folder, linksUp, publicFile, secretFile, type Tree } from './tree.ts'

type Rights = Omit<ClientsFile['clients'][number], 'name' | 'tokens'>

/** The clients that run commands, and so have a file NAME.env. */
export const SHELL_CLIENTS = ['operator', 'backup'] as const

const SECRET_BYTES = 32
const ALL = ['**']
const CLIENTS: Readonly<Record<string, Rights>> = {
  operator: {
    ...{ publish: ALL, read: ALL, work: ALL, lock: ALL, cache: ALL, sources: ALL },
    may: ['observe', 'forget', 'operate'],
  },
  backup: { may: ['backup'] },
  prometheus: { may: ['observe'] },
}

const SCRAPE_CONFIG = `# Run \`prometheus\` in this folder, or take the rules and the job into your own configuration.

global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - sekali.rules.yml

scrape_configs:
  # The alerts need this name.
  - job_name: sekali
    scheme: https
    authorization: { credentials_file: prometheus.token }
    tls_config: { ca_file: ca.pem }
    file_sd_configs:
      - files: [targets.json]
`

export async function clusterTree(
  machines: readonly Machine[],
  authority: Authority,
  now: Date,
): Promise<Tree> {
  const clients = Object.entries(CLIENTS).map(([name, rights]) => {
    const { token, entry } = drawToken()
    return { token, record: { name, tokens: [entry], ...rights } }
  })
  const folders = machines.map(async (machine) => {
    return [machine.id, folder(await machineTree(machine, authority, now))]
  })
  return {
    secret: secretFile(`${randomBytes(SECRET_BYTES).toString('hex')}\n`),
    'ca.key': secretFile(authority.key),
    'ca.pem': publicFile(authority.certificate),
    'clients.json': secretFile(json({ clients: clients.map(({ record }) => record) })),
    'hooks.json': secretFile(json({ hooks: [] })),
    ...Object.fromEntries([
      ...clients.map(({ token, record }) => [`${record.name}.token`, secretFile(`${token}\n`)]),
      ...SHELL_CLIENTS.map((name) => [`${name}.env`, publicFile(shellSettings(name, machines))]),
      ...(await Promise.all(folders)),
    ]),
    prometheus: folder({
      'prometheus.yml': publicFile(SCRAPE_CONFIG),
      'sekali.rules.yml': publicFile(shipped('../../../docs/monitoring/sekali.rules.yml')),
      'targets.json': publicFile(scrapeTargets(machines)),
      ...linksUp('prometheus.token', 'ca.pem'),
    }),
  }
}

export async function machineTree(
  machine: Machine,
  authority: Authority,
  now: Date,
): Promise<Tree> {
  const subject = { id: machine.id, names: certifiedNames(machine), key: drawKey() }
  return {
    settings: secretFile(machine.settings),
    'node.key': secretFile(subject.key),
    'node.pem': publicFile(await issue(authority, subject, now)),
    'sekali.service': publicFile(shipped('./sekali.service')),
    'install.sh': publicFile(shipped('./install.sh')),
    ...linksUp('secret', 'clients.json', 'hooks.json', 'ca.pem'),
  }
}

export const scrapeTargets = (machines: readonly Machine[]): string =>
  json([{ targets: machines.map(({ address }) => textOf(address)) }])

/** The value of SEKALI_NODES, in quotes because of the brackets of IPv6. */
export const nodesForShell = (machines: readonly Machine[]): string =>
  `'${machines.map(urlOf).join()}'`

/** It finds the other files from its own place, so that the folder can move. */
function shellSettings(client: string, machines: readonly Machine[]): string {
  const edited = `export CLIENTS_FILE="$sekali_folder/clients.json" HOOKS_FILE="$sekali_folder/hooks.json"\n`
  return `# Points the commands at this cluster, as the client ${client}. In bash or zsh: . FOLDER/${client}.env
sekali_folder=$(dirname -- "$(realpath -- "\${BASH_SOURCE:-$0}")")
export SEKALI_NODES=${nodesForShell(machines)}
export SEKALI_TOKEN="$(cat "$sekali_folder/${client}.token")"
export NODE_EXTRA_CA_CERTS="$sekali_folder/ca.pem"
${client === 'operator' ? edited : ''}`
}

const shipped = (file: string): string => readFileSync(new URL(file, import.meta.url), 'utf8')

const json = (value: unknown): string => `${JSON.stringify(value, null, 2)}\n`
