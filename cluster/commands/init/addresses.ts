// Reads the hosts of the command line. They end up in settings, certificates and shell commands, so
// nothing but a host name or an IP address, with a port, gets through.

import { isIP } from 'node:net'
import { UsageError, wholeNumber } from '../common/args.ts'

export interface Address {
  /** A name or an IP address. One of IPv6 has no brackets. */
  readonly host: string
  readonly port: number
}

const PORT_DEFAULT = 8_001
/** The port for other nodes is so much higher than that for clients. */
const PEER_PORT_DISTANCE = 1_000
const PORTS = { min: 1, max: 65_535 - PEER_PORT_DISTANCE }
const NAME = /^(?=.{1,253}$)(?:[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?(?:\.(?!$)|$))+$/
const HOST_AND_PORT = /^(?:\[(?<inBrackets>.+)\]|(?<plain>[^:]+))(?::(?<port>\d+))?$/

/** `option`: the name that an error shows. */
export function addressesOf(option: string, text: string): Address[] {
  const addresses = itemsOf(text).map((item) => {
    const { inBrackets, plain, port } = HOST_AND_PORT.exec(item)?.groups ?? {}
    const host = inBrackets ?? plain ?? item
    if (!isHost(host)) {
      throw new UsageError(
        `${option}: ${JSON.stringify(item)} is not a machine such as 10.0.0.1, db1.example.com or [fd00::1]:8001`,
      )
    }
    return {
      host: addressIn(`https://${withBrackets(host)}`).host,
      port: port === undefined ? PORT_DEFAULT : wholeNumber(`a port of ${option}`, port, PORTS),
    }
  })
  if (new Set(addresses.map(textOf)).size < addresses.length) {
    throw new UsageError(`${option} names a machine twice`)
  }
  return addresses
}

/** Further names of all machines, in the form that ALLOWED_HOSTS takes. */
export function namesOf(option: string, text: string): string[] {
  const names = itemsOf(text)
  const wrong = names.find((name) => !isHost(name) || isIP(name) === 6)
  if (wrong === undefined) return names
  throw new UsageError(`${option}: ${JSON.stringify(wrong)} is not a host name or an IPv4 address`)
}

export const peerAddressOf = ({ host, port }: Address): Address => ({
  host,
  port: port + PEER_PORT_DISTANCE,
})

export const textOf = ({ host, port }: Address): string => `${withBrackets(host)}:${port}`

export function addressIn(url: string): Address {
  const { hostname, port, protocol } = new URL(url)
  const host = hostname.replace(/^\[|\]$/g, '')
  return { host, port: Number(port || (protocol === 'https:' ? 443 : 80)) }
}

export const isLoopback = ({ host }: Address): boolean =>
  host === 'localhost' || host === '::1' || (isIP(host) === 4 && host.startsWith('127.'))

function isHost(text: string): boolean {
  const hostname = URL.parse(`https://${withBrackets(text)}`)?.hostname
  if (hostname === undefined || hostname === '0.0.0.0' || hostname === '[::]') return false
  // A URL reads `10.0.1` as 10.0.0.1.
  return isIP(text) !== 0 || (NAME.test(text) && hostname === text)
}

const withBrackets = (host: string): string => (isIP(host) === 6 ? `[${host}]` : host)

const itemsOf = (text: string): string[] => text.split(',').map((item) => item.trim().toLowerCase())
