// Finds environment variables with typing errors, for example PERS instead of PEERS. Without this,
// the node would ignore such a variable, and the operator would not notice. A name that begins with
// SEKALI_ is meant for the node, so it is an error. Any other may belong to another program.

import { editDistance } from '../../client/contract/query/edit-distance.mjs'

const PREFIX = 'SEKALI_'

/** For each Service, Kubernetes sets API_PORT=tcp://…, API_SERVICE_HOST and more in every container. */
const SET_BY_KUBERNETES = /_SERVICE_(HOST|PORT)(_|$)|_PORT(_|$)/

export function isSetByKubernetes(name: string, value: string | undefined): boolean {
  return SET_BY_KUBERNETES.test(name) && /^(tcp|udp|sctp):\/\//.test(value ?? '')
}

const OF_OTHER_PROGRAMS = new Set([
  'SEKALI_DAMAGE',
  'SEKALI_NODES',
  'SEKALI_TOKEN',
  'NODE_IP',
  'POST',
  'HOSTS',
  'PORTS',
  'SSL_CERT_FILE',
  'SSL_CRT_FILE',
  'SSL_KEY_FILE',
])

export function misspeltVariables(names: Iterable<string>, known: readonly string[]) {
  const faults: string[] = []
  const warnings: string[] = []
  for (const name of names) {
    if (known.includes(name) || OF_OTHER_PROGRAMS.has(name)) continue
    const upper = name.toUpperCase()
    if (SET_BY_KUBERNETES.test(upper)) continue
    const prefixed = upper.startsWith(PREFIX)
    const bare = prefixed ? upper.slice(PREFIX.length) : upper
    const meant = known.find((candidate) => isNear(bare, candidate))
    const said = prefixed ? faults : warnings
    if (meant !== undefined) said.push(`${name} is not a variable of sekali; is ${meant} meant?`)
    else if (prefixed) said.push(`${name} is not a variable of sekali`)
  }
  return { faults, warnings }
}

function isNear(name: string, known: string): boolean {
  const typosMax = known.length >= 8 ? 2 : 1
  return Math.abs(name.length - known.length) <= typosMax && editDistance(name, known) <= typosMax
}
