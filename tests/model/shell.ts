// Runs commands one after the other in one process, because a new process takes longer than a command.

export interface Ran {
  /** Null if the process was killed. */
  readonly code: number | null
  readonly output: string
}

let output = ''
let count = 0
for (const stream of [process.stdout, process.stderr])
  stream.write = (text: string) => {
    output += text
    return true
  }

// Each command listens for the end of the channel, and lets go of it.
process.setMaxListeners(0)
process.on('disconnect', () => process.exit())
setInterval(() => {}, 2 ** 30)

process.on('message', async ([file, ...parameters]: string[]) => {
  process.argv = [process.execPath, file!, ...parameters]
  process.exitCode = 0
  output = ''
  await import(`${file}?${++count}`).catch((error) => {
    output += error.stack
    process.exitCode = 1
  })
  process.send!({ code: Number(process.exitCode), output } satisfies Ran)
})
