// A TCP proxy between two nodes. One node connects to this proxy instead of the other node. So the
// link between them can be cut or slowed down.
//
// TCP never leaves out bytes in the middle of a connection. So if the proxy has dropped bytes, it
// ends the connection when the link is repaired. While a link is cut, a node does not even notice
// that the other one has died.

import { once } from 'node:events'
import { type AddressInfo, createServer, connect as dial, type Server, type Socket } from 'node:net'
import type { LinkFault } from './engine.ts'
import { LOOPBACK } from './ports.ts'

/** If more bytes than this wait in the proxy, the sender must wait. */
const WAITING_BYTES_MAX = 1024 * 1024

export class LinkProxy {
  readonly #server: Server
  readonly targetPort: number
  readonly connections = new Set<Connection>()
  fault: LinkFault = {}
  /** How many bytes were dropped so far. */
  swallowedBytes = 0

  private constructor(server: Server, targetPort: number) {
    this.#server = server
    this.targetPort = targetPort
    server.on('connection', (dialler) => this.accept(dialler))
  }

  /** Listens on a free port of the loopback interface. The other node need not run yet. */
  static async open(targetPort: number): Promise<LinkProxy> {
    const server = createServer({ allowHalfOpen: true })
    server.listen(0, LOOPBACK)
    await once(server, 'listening')
    return new LinkProxy(server, targetPort)
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port
  }

  set(fault: LinkFault): void {
    this.fault = fault
    for (const connection of this.connections) connection.obey()
  }

  async close(): Promise<void> {
    for (const connection of this.connections) connection.reset()
    this.#server.close()
    await once(this.#server, 'close')
  }

  accept(dialler: Socket): void {
    if (this.fault.cut === 'refuse') {
      dialler.on('error', () => {})
      dialler.resetAndDestroy()
    } else this.connections.add(new Connection(dialler, this))
  }
}

/** One connection has two sockets: one to each node. */
class Connection {
  readonly link: LinkProxy
  readonly #sockets: readonly Socket[]
  readonly #pipes: readonly Pipe[]
  /** True if bytes were dropped, or if one side has ended and the other does not know it. */
  #torn = false

  constructor(dialler: Socket, link: LinkProxy) {
    const target = dial({ port: link.targetPort, host: LOOPBACK, allowHalfOpen: true })
    this.link = link
    this.#sockets = [dialler, target]
    this.#pipes = [new Pipe(dialler, target, this), new Pipe(target, dialler, this)]
    for (const socket of this.#sockets) {
      socket.setNoDelay(true)
      // A 'close' event follows each error, and it is enough here.
      socket.on('error', () => {})
      socket.on('close', () => this.#closed())
    }
  }

  /** Called when the fault of the link has changed. */
  obey(): void {
    const { cut } = this.link.fault
    if (cut === 'refuse' || (!cut && this.#torn)) this.reset()
    else for (const pipe of this.#pipes) pipe.pump()
  }

  swallow(bytes: number): void {
    this.#torn = true
    this.link.swallowedBytes += bytes
  }

  reset(): void {
    this.link.connections.delete(this)
    for (const pipe of this.#pipes) pipe.discard()
    for (const socket of this.#sockets) {
      // Without a reset, the socket would first send everything that was written. After end(), Node.js
      // may fail to reset a socket. Then the socket stays open, and the process hangs at its exit.
      if (!socket.connecting && !socket.writableEnded) socket.resetAndDestroy()
      socket.destroy()
    }
  }

  /** One socket was closed. If it had not ended in good order, the other one is closed, too. */
  #closed(): void {
    if (this.link.fault.cut) this.#torn = true
    else if (this.#sockets.every((socket) => socket.destroyed)) this.link.connections.delete(this)
    else if (!this.#pipes.every((pipe) => pipe.ended)) this.reset()
  }
}

/** Some bytes that wait in the proxy. Null means that the sender has ended the connection. */
interface Piece {
  readonly bytes: Buffer | null
  readonly dueMs: number
}

/** One direction of a connection. Bytes wait in its queue only if the link is slow or cut. */
class Pipe {
  readonly #from: Socket
  readonly #to: Socket
  readonly #connection: Connection
  readonly #queue: Piece[] = []
  #queueBytes = 0
  #timer: NodeJS.Timeout | undefined
  ended = false

  constructor(from: Socket, to: Socket, connection: Connection) {
    this.#from = from
    this.#to = to
    this.#connection = connection
    from.on('data', (bytes: Buffer) => this.#take(bytes))
    from.on('end', () => this.#take(null))
    to.on('drain', () => this.#flow())
  }

  /** Drops everything that waits. */
  discard(): void {
    this.#queue.length = 0
    clearTimeout(this.#timer)
  }

  /** Passes on all bytes that need not wait any longer. */
  pump(): void {
    clearTimeout(this.#timer)
    while (this.#queue.length > 0 && !this.#holds) {
      const waitMs = this.#queue[0]!.dueMs - performance.now()
      if (waitMs > 0) {
        this.#timer = setTimeout(() => this.pump(), Math.ceil(waitMs))
        break
      }
      this.#pass(this.#queue.shift()!.bytes)
    }
    this.#flow()
  }

  #take(bytes: Buffer | null): void {
    const dueMs = performance.now() + (this.#connection.link.fault.delayMs ?? 0)
    // When a link becomes faster, later bytes must not arrive first.
    this.#queue.push({ bytes, dueMs: Math.max(this.#queue.at(-1)?.dueMs ?? 0, dueMs) })
    this.#queueBytes += bytes?.length ?? 0
    this.pump()
  }

  #pass(bytes: Buffer | null): void {
    this.#queueBytes -= bytes?.length ?? 0
    if (this.#connection.link.fault.cut) this.#connection.swallow(bytes?.length ?? 0)
    else if (bytes === null) {
      this.ended = true
      this.#to.end()
    } else if (this.#to.writable) this.#to.write(bytes)
  }

  get #holds(): boolean {
    return this.#connection.link.fault.cut === 'hold'
  }

  #flow(): void {
    const full = this.#to.writableNeedDrain || this.#queueBytes > WAITING_BYTES_MAX
    if (this.#holds || full) this.#from.pause()
    else this.#from.resume()
  }
}
