// Reads the setting PEERS, for example `n1=http://127.0.0.1:9001,n2=…`. The other nodes reach a node
// at this address. Clients use another one. The names count only for a node without a log.

export interface PeerAddress {
  readonly id: string
  readonly host: string
  readonly port: number
  readonly url: string
}

const PEERS_MAX = 9

const ID = /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/

export const NODE_ID_RULE =
  "must be 1 to 63 letters, digits, '.', '_' or '-', a letter or digit first"
export const isNodeId = (text: string): boolean => ID.test(text)

export const isPeerUrl = (url: string): boolean => typeof parsePeer(`n=${url}`) !== 'string'

export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127(\.\d+){1,3}$/.test(host)
}

/** Whoever dials such a peer URL reaches their own machine. */
export function isLocalUrl(url: string): boolean {
  const host = hostOf(new URL(url))
  return isLoopback(host) || host === '0.0.0.0' || host === '::'
}

export function parsePeers(text: string): { peers: PeerAddress[]; faults: string[] } {
  const peers: PeerAddress[] = []
  const faults: string[] = []
  for (const item of text.split(',')) {
    const peer = parsePeer(item.trim())
    if (typeof peer === 'string') faults.push(peer)
    else peers.push(peer)
  }
  if (peers.length > PEERS_MAX) faults.push(`names ${peers.length} nodes, at most ${PEERS_MAX}`)
  for (const id of repeated(peers.map((peer) => peer.id))) faults.push(`names ${id} twice`)
  for (const address of repeated(peers.map((peer) => `${peer.host}:${peer.port}`))) {
    faults.push(`gives two nodes the address ${address}`)
  }
  return { peers, faults }
}

function parsePeer(item: string): PeerAddress | string {
  const equals = item.indexOf('=')
  if (equals < 1) return 'must be written as n1=http://host:port,n2=…'
  const id = item.slice(0, equals)
  if (!isNodeId(id)) return `has a node id that ${NODE_ID_RULE}`
  const given = item.slice(equals + 1)
  // The URL may contain a password. So no message may show the whole URL.
  if (!URL.canParse(given)) return `gives ${id} no valid URL`
  const url = new URL(given)
  if (url.username !== '' || url.password !== '') return `gives ${id} a URL with credentials`
  if (url.protocol !== 'http:')
    return `gives ${id} the scheme ${url.protocol} but only http: is allowed`
  if (url.pathname !== '/' || url.search !== '' || url.hash !== '') {
    return `gives ${id} a URL with a path, query or fragment`
  }
  // Read the port from the text, because `url.port` is empty for port 80.
  const port = /:(\d{1,5})\/?$/.exec(given)?.[1]
  if (port === undefined) return `gives ${id} a URL without a port`
  if (Number(port) === 0) return `gives ${id} the port 0`
  return {
    id,
    host: hostOf(url),
    port: Number(port),
    url: `http://${url.hostname}:${Number(port)}`,
  }
}

function hostOf(url: URL): string {
  return url.hostname.replace(/^\[|\]$/g, '')
}

function repeated(values: readonly string[]): Set<string> {
  return new Set(values.filter((value, place) => values.indexOf(value) !== place))
}
