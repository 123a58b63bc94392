// A lock that lets one process at a time use the outbox, also if the processes are in different
// containers that share the volume.
//
// Each process that wants the file listens on a socket of its own beside it, and asks the others. A
// socket is part of its folder. So neither paths nor networks matter, and two files with the same
// path on different volumes have nothing to do with each other. The system stops listening when a
// process dies, in whatever way; the next start removes what is left of its socket.
//
// These sockets are a protocol with the client of 0.8, which may have the same outbox during a deploy.
// It takes this lock while another process holds one of SQLite, and two writers lose events.

import { createHash, randomBytes } from 'node:crypto'
import { mkdtempSync, readdirSync, rmSync, statSync, symlinkSync } from 'node:fs'
import { connect, createServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'

/** The system cuts off longer names of sockets. */
const NAME_BYTES_MAX = 100
/** A process that does not say what it wants for this long stands still. It may have the lock. */
const ANSWER_MS_MAX = 1_000

type Unlock = () => Promise<void>

/**
 * Resolves with a function that releases the lock, or with null if another process has it. `file`:
 * an absolute path without links.
 */
export async function takeLock(file: string): Promise<Unlock | null> {
  if (process.platform === 'win32') return takePipe(file)
  const folder = path.dirname(file)
  const name = path.basename(file)
  try {
    return await takeIn(folder, `.sekali-outbox-${shortHash(name)}`)
  } catch (error) {
    // Some volumes of virtual machines can have no sockets. Then only one machine is protected.
    if (!NO_SOCKETS.has((error as NodeJS.ErrnoException).code)) throw error
    const { dev, ino } = statSync(folder, { bigint: true })
    return takeIn(tmpdir(), `.sekali-outbox-${shortHash(`${dev} ${ino} ${name}`)}`)
  }
}

const NO_SOCKETS: ReadonlySet<unknown> = new Set(['ENOTSUP', 'EOPNOTSUPP', 'EPERM', 'EINVAL'])

/**
 * Each process first listens and then looks. So of two processes, at least one sees the other. If
 * both still want the lock, the name that comes first gets it.
 */
async function takeIn(folder: string, prefix: string): Promise<Unlock | null> {
  const own = `${prefix}-${randomBytes(4).toString('hex')}`
  const short = shortcut(folder, own)
  let state: State = 'wants'
  const server = createServer((socket) => socket.on('error', () => {}).end(state))
  const unlock = async (): Promise<void> => {
    await new Promise((resolve) => server.close(resolve))
    rmSync(path.join(folder, own), { force: true })
  }
  try {
    await listen(server, path.join(short.folder, own))
    for (;;) {
      const names = readdirSync(folder).filter((name) => name.startsWith(prefix) && name !== own)
      const states = await Promise.all(names.map((name) => ask(path.join(short.folder, name))))
      const isTaken = names.some((name, place) => {
        if (states[place] === 'gone') rmSync(path.join(folder, name), { force: true })
        return states[place] === 'has' || (states[place] === 'wants' && name < own)
      })
      if (isTaken) {
        await unlock()
        return null
      }
      if (!states.includes('wants')) break
    }
    state = 'has'
    return unlock
  } catch (error) {
    await unlock()
    // Another process has asked before this socket listened, and has removed it.
    const { code, syscall } = error as NodeJS.ErrnoException
    if (code === 'ENOENT' && syscall === 'uv_pipe_chmod') return null
    throw error
  } finally {
    short.remove()
  }
}

/** `gone`: the process has ended, and its socket is left. */
type State = 'wants' | 'has' | 'gone'

function ask(name: string): Promise<State> {
  return new Promise((resolve) => {
    const socket = connect(name)
    const timer = setTimeout(() => socket.destroy(), ANSWER_MS_MAX)
    let answer: State = 'has'
    socket.on('data', (data) => {
      answer = String(data) === 'wants' ? 'wants' : 'has'
    })
    socket.on('error', ({ code }: NodeJS.ErrnoException) => {
      if (code === 'ECONNREFUSED' || code === 'ENOENT') answer = 'gone'
    })
    socket.on('close', () => {
      clearTimeout(timer)
      resolve(answer)
    })
  })
}

function listen(server: Server, name: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject)
    // Other users may ask, too. The lock alone must not keep the program running. Unless it is exclusive,
    // node:cluster closes it when a worker begins to stop.
    server.listen({ path: name, writableAll: true, exclusive: true }, resolve).unref()
  })
}

/** If the name would be too long, a short link leads to the folder for as long as it is needed. */
function shortcut(folder: string, name: string): { folder: string; remove: () => void } {
  if (Buffer.byteLength(path.join(folder, name)) <= NAME_BYTES_MAX) return { folder, remove() {} }
  const directory = mkdtempSync(path.join(tmpdir(), 'sekali-'))
  const link = path.join(directory, 'to')
  symlinkSync(folder, link)
  return { folder: link, remove: () => rmSync(directory, { recursive: true }) }
}

/** On Windows, only one process can listen on a pipe, and a pipe is no file. */
async function takePipe(file: string): Promise<Unlock | null> {
  const server = createServer((socket) => socket.destroy())
  try {
    await listen(server, `\\\\.\\pipe\\sekali-outbox-${shortHash(file)}`)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return null
    throw error
  }
  return () => new Promise((resolve) => server.close(() => resolve()))
}

function shortHash(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 16)
}
