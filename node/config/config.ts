// Reads the settings of a node from environment variables. Nodes can have different settings, but
// they must store the same data. So the code that applies log entries must not depend on settings.

import { showInput } from '../util/show-input.ts'
import { oddityOf, type ReadFile, readFiles } from './files.ts'
import { isSetByKubernetes, misspeltVariables } from './misspelt.ts'
import { isLocalUrl } from './peers.ts'
import { brokenRelations } from './relations.ts'
import { type Config, toConfig } from './settings.ts'
import { readShard } from './shard.ts'
import { VARIABLES } from './variables.ts'

export class ConfigError extends Error {
  override readonly name = 'ConfigError'
  readonly lines: readonly string[]

  constructor(lines: readonly string[]) {
    super(lines.join('\n'))
    this.lines = lines
  }
}

export function readConfig(
  env: Readonly<Record<string, string | undefined>>,
  readFile: ReadFile,
): { config: Config; warnings: string[] } {
  const { faults, warnings } = misspeltVariables(Object.keys(env), VARIABLE_NAMES)
  const parsed = VARIABLES.safeParse(Object.fromEntries(VARIABLE_NAMES.map(unlessUnset(env))))
  if (!parsed.success) {
    for (const issue of parsed.error.issues) {
      const name = String(issue.path[0])
      const value = env[name]
      const shown =
        value === undefined || MAY_HAVE_SECRETS.has(name) ? name : `${name}=${showInput(value)}`
      faults.push(`${shown}: ${issue.message}`)
    }
    throw new ConfigError([...warnings, ...faults])
  }
  const values = parsed.data
  const self = values.PEERS.find((peer) => peer.id === values.NODE_ID)
  if (self === undefined) faults.push(`NODE_ID=${values.NODE_ID}: is not among PEERS`)
  const fromFiles = readFiles(values, readFile, faults)
  const shard = readShard(values.SHARD, values.SHARD_PLACES, faults)
  if (self === undefined || faults.length > 0) throw new ConfigError([...warnings, ...faults])

  const config = toConfig(values, self, { ...fromFiles, shard })
  const broken = brokenRelations(config)
  if (broken.length > 0) throw new ConfigError(broken)
  return { config, warnings: [...warnings, ...warningsOf(config)] }
}

/** The option --print-config shows this text, so it must not contain secrets. */
export function printConfig(config: Config): string {
  const clusterSecret = config.clusterSecret === null ? null : '(set)'
  const clusterSecretAlso = config.clusterSecretAlso === null ? null : '(set)'
  const clients = config.clients && {
    file: config.clients.file,
    names: config.clients.records.map(({ name }) => name),
  }
  const hooks = config.hooks && {
    file: config.hooks.file,
    names: config.hooks.records.map(({ name }) => name),
  }
  return JSON.stringify({ ...config, clusterSecret, clusterSecretAlso, clients, hooks }, null, 2)
}

// A URL may contain a password by mistake.
const MAY_HAVE_SECRETS = new Set(['CLUSTER_SECRET', 'PEERS', 'ADVERTISE_URL'])

const VARIABLE_NAMES = Object.keys(VARIABLES.shape)

function unlessUnset(env: Readonly<Record<string, string | undefined>>) {
  return (name: string): [string, string | undefined] => {
    const value = env[name]
    return [name, value === '' || isSetByKubernetes(name, value) ? undefined : value]
  }
}

function warningsOf(config: Config): string[] {
  const warnings: string[] = []
  if (config.certificates?.clientCa && config.clients === null) {
    warnings.push(
      'TLS_CLIENT_CA_FILE has no effect without CLIENTS_FILE: a client without a certificate can do everything, too',
    )
  }
  const oddity = config.clusterSecret === null ? null : oddityOf(config.clusterSecret)
  if (oddity !== null) {
    warnings.push(
      `the secret of the cluster ${oddity}. This counts, so the secret must be written in the same way on every node`,
    )
  }
  if (config.hooks?.isWorldReadable) {
    warnings.push('every user of this machine can read the secrets in HOOKS_FILE')
  }
  if (!config.fsync) warnings.push('FSYNC=off: acknowledged events can be lost in a power cut')
  if (isLocalUrl(config.self.url) && config.peers.some(({ url }) => !isLocalUrl(url))) {
    warnings.push(
      `PEERS gives this node the address ${config.self.url}, which it tells to its peers, but which other machines cannot reach`,
    )
  }
  return warnings
}
