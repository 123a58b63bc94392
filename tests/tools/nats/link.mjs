// A connection in the text protocol of NATS. The load shares its cores with the servers, and the
// official client would take several times as much of them.

import { once } from 'node:events'
import { connect } from 'node:net'

const HELLO = { verbose: false, pedantic: false, headers: true, no_responders: true, protocol: 1 }

export class Link {
  /** Responses arrive on subjects that begin with this. */
  inbox = `_INBOX.${crypto.randomUUID().slice(0, 8)}.`
  #socket
  #listeners = new Map()
  #requests = 0
  #unread = ''
  #unsent = ''

  static async open(port, timeoutMs) {
    const socket = connect({ host: '127.0.0.1', port, noDelay: true })
    await once(socket, 'connect')
    return new Link(socket, timeoutMs)
  }

  constructor(socket, timeoutMs) {
    this.#socket = socket.setEncoding('latin1').setTimeout(timeoutMs)
    socket.on('data', (text) => this.#read(text))
    socket.on('timeout', () => this.#fail('no response in time'))
    socket.on('error', ({ message }) => this.#fail(message))
    this.write(`CONNECT ${JSON.stringify(HELLO)}\r\n`)
    this.listen('>', null)
  }

  /** Commands of one turn leave in one write. Each character is one byte. */
  write(command) {
    if (this.#unsent === '') process.nextTick(() => this.#flush())
    this.#unsent += command
  }

  /** `listener` gets `{ subject, replyTo, body }`, or an Error. */
  listen(name, listener, inbox = this.inbox) {
    this.#listeners.set(name, listener)
    this.write(`SUB ${inbox}${name} ${name}\r\n`)
  }

  /** `commandFor` gets the subject on which the server shall respond. */
  request(commandFor) {
    const subject = `${this.inbox}${this.#requests++}`
    this.write(commandFor(subject))
    return new Promise((resolve, reject) => {
      this.#listeners.set(subject, (response) => {
        this.#listeners.delete(subject)
        if (response instanceof Error) reject(response)
        else resolve(response.body)
      })
    })
  }

  close() {
    this.#socket.destroy()
  }

  #flush() {
    this.#socket.write(this.#unsent, 'latin1')
    this.#unsent = ''
  }

  #fail(reason) {
    for (const listener of [...this.#listeners.values()]) listener?.(new Error(reason))
  }

  #read(chunk) {
    const text = this.#unread + chunk
    let at = 0
    for (let end = text.indexOf('\r\n'); end !== -1; end = text.indexOf('\r\n', at)) {
      const [verb, subject, name, ...rest] = text.slice(at, end).split(' ')
      const hasBody = verb === 'MSG' || verb === 'HMSG'
      const next = hasBody ? end + 2 + Number(rest.at(-1)) + 2 : end + 2
      if (next > text.length) break
      if (hasBody) {
        const replyTo = rest.length > (verb === 'MSG' ? 1 : 2) ? rest[0] : null
        const listener = this.#listeners.get(name === '>' ? subject : name)
        listener?.({ subject, replyTo, body: text.slice(end + 2, next - 2) })
      } else if (verb === 'PING') this.write('PONG\r\n')
      else if (verb === '-ERR') this.#fail(text.slice(at, end))
      at = next
    }
    this.#unread = text.slice(at)
  }
}
