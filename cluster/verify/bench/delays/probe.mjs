// Plain loops that time a sync and a round trip. It is JavaScript because a child process runs it from the npm package, too.

import { once } from 'node:events'
import fs from 'node:fs'
import { connect, createServer } from 'node:net'
import path from 'node:path'

const LOOP = { turnsMin: 5, ms: 250 }
const MESSAGE = Buffer.alloc(400)

/** @param {string} directory @param {string} port */
export async function main(directory, port) {
  const file = path.join(directory, `probe-${process.pid}`)
  const found = {
    fsyncMs: await writeMs(file, 0, fs.fsyncSync),
    fdatasyncMs: await writeMs(file, 0, fs.fdatasyncSync),
    dsyncWriteMs: await writeMs(file, fs.constants.O_DSYNC, () => {}),
    peerRoundTripMs: await roundTripMs(Number(port)),
  }
  fs.rmSync(file)
  console.log(JSON.stringify(found))
}

export async function echoServer() {
  const server = createServer({ noDelay: true }, (socket) => socket.pipe(socket))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return server
}

/** @param {number} port */
export function roundTripMs(port) {
  const socket = connect({ host: '127.0.0.1', port, noDelay: true })
  return medianMs(() => socket.write(MESSAGE) && once(socket, 'data')).finally(() => socket.end())
}

/** @param {string} file @param {number} flags @param {(fd: number) => void} sync */
function writeMs(file, flags, sync) {
  const fd = fs.openSync(file, fs.constants.O_RDWR | fs.constants.O_CREAT | flags)
  const write = () => fs.writeSync(fd, MESSAGE, 0, MESSAGE.length, 0) && sync(fd)
  return medianMs(write).finally(() => fs.closeSync(fd))
}

/** @param {() => unknown} work @returns {Promise<number>} */
async function medianMs(work) {
  const times = []
  const endMs = performance.now() + LOOP.ms
  while (times.length < LOOP.turnsMin || performance.now() < endMs) {
    const startMs = performance.now()
    await work()
    times.push(performance.now() - startMs)
  }
  return Number(times.sort((one, other) => one - other)[times.length >> 1])
}
