// Tells Docker whether the node in this container is ready: exit code 0 means yes, and 1 means no.

import http from 'node:http'
import https from 'node:https'

const TIMEOUT_MS = 2_500
const EVERYWHERE: ReadonlySet<string> = new Set(['', '0.0.0.0', '::'])

const {
  HOST = '',
  PORT = '8001',
  TLS_CERT_FILE = '',
  OPS_HOST = '127.0.0.1',
  OPS_PORT = '',
} = process.env
const [address, port, isSecure] =
  OPS_PORT === '' ? [HOST, PORT, TLS_CERT_FILE !== ''] : [OPS_HOST, OPS_PORT, false]

const options = {
  host: EVERYWHERE.has(address) ? '127.0.0.1' : address,
  port,
  path: '/readyz',
  timeout: TIMEOUT_MS,
  // The global agent would ask the proxy of NODE_USE_ENV_PROXY.
  agent: false,
  // The certificate is for the name that clients use, so a check would fail for this local address.
  rejectUnauthorized: false,
}
const { get } = isSecure ? https : http
const request = get(options, (answer) => {
  answer.pipe(process.stdout)
  process.exitCode = answer.statusCode === 200 ? 0 : 1
})
request.on('timeout', () => request.destroy(new Error('no answer in time')))
request.on('error', (error) => {
  console.log(error.message)
  process.exitCode = 1
})
