// Closes the connections that a port has no room for: beyond its own limit, beyond the process's limit of
// open files, or beyond the share of one address.

import type { Server, Socket } from 'node:net'
import { RAISE_OPEN_FILES } from '../../util/descriptors.ts'
import type { Node } from '../api.ts'

export const OPS_CONNECTIONS_MAX = 64
const SHARE_OF_ONE_CLIENT_OR_PROXY = 7 / 8

export function limitConnections(api: Node, server: Server, connectionsMax: number): void {
  const { descriptors, log } = api
  const refused = (lacksDescriptors: boolean): void => {
    api.requests.problem('overloaded')
    if (lacksDescriptors) {
      const facts = { openFilesMax: descriptors?.limit, remedy: RAISE_OPEN_FILES }
      log.warn('a connection was refused, because the limit of open files is near', facts)
    } else log.warn('a connection was refused, because there are too many', { connectionsMax })
  }
  server.maxConnections = connectionsMax
  server.on('drop', () => refused(false))

  let open = 0
  const byAddress = new Map<string, number>()
  const count = (address: string, change: 1 | -1): void => {
    open += change
    if (descriptors !== undefined) descriptors.connections += change
    const ofAddress = (byAddress.get(address) ?? 0) + change
    if (ofAddress === 0) byAddress.delete(address)
    else byAddress.set(address, ofAddress)
  }
  server.on('connection', (socket: Socket) => {
    const address = socket.remoteAddress ?? ''
    const free = descriptors?.free(api.isPublic) ?? Number.POSITIVE_INFINITY
    const room = Math.min(connectionsMax, open + free)
    const perAddressMax = Math.ceil(room * SHARE_OF_ONE_CLIENT_OR_PROXY)
    if (free <= 0 || (byAddress.get(address) ?? 0) >= perAddressMax) {
      socket.destroy()
      refused(room < connectionsMax)
      return
    }
    count(address, 1)
    socket.once('close', () => count(address, -1))
  })
}
