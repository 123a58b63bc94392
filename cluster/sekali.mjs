#!/usr/bin/env node
// `sekali COMMAND …`: checks the installation, and runs the command.
//
// This is plain JavaScript, like setup.mjs, so that an old Node.js gets as far as the message that
// it is too old.

import module from 'node:module'
import { pathToFileURL } from 'node:url'
import { COMMANDS, helpText } from './commands.mjs'
import { FOLLOWER_FLAGS, restartWithNodeFlags } from './node-flags.mjs'
import { IS_WINDOWS, notOnWindows } from './node-version.mjs'
import { orExplain, programFile, setUp } from './setup.mjs'

/** These run or control nodes, or write secrets or a backup. All other commands are only clients. */
const NOT_ON_WINDOWS = ['start', 'init', 'node', 'kill', 'restart', 'backup', 'chaos', 'bench']

const [name, ...parameters] = withHelpAsOption(process.argv.slice(2))
/** In `sekali --help | head`, the program `head` may end first. */
const print = (text) => process.stdout.on('error', () => {}).write(text)

if (name === undefined || name === '--help' || name === '-h' || name === 'help') {
  print(usage())
} else if (name === '--version') {
  print(`sekali ${module.createRequire(import.meta.url)('../package.json').version}\n`)
} else if (!Object.hasOwn(COMMANDS, name)) {
  process.stderr.write(`sekali: there is no command ${JSON.stringify(name)}\n${usage()}`)
  process.exitCode = 2
} else if (parameters.includes('--help') || parameters.includes('-h')) {
  print(helpText(name, COMMANDS[name]))
} else if (IS_WINDOWS && NOT_ON_WINDOWS.includes(name) && !parameters.includes('--print-config')) {
  process.stderr.write(`${notOnWindows(`sekali ${name}`)}\n`)
  process.exitCode = 2
} else {
  await orExplain(() => setUp())
  if (name === 'node' && parameters.length === 0) restartWithNodeFlags()
  const follows = name === 'ship' && !parameters.includes('--once')
  if (follows && !IS_WINDOWS) restartWithNodeFlags(FOLLOWER_FLAGS)
  // Node.js keeps what it has compiled, so the next command starts in half the time.
  module.enableCompileCache()
  // The package has JavaScript. With this, errors still name the lines of the TypeScript.
  process.setSourceMapsEnabled(true)
  if (name === 'node') {
    const { endWithStarter } = await load('cluster/commands/common/starter')
    endWithStarter()
    await load('node/main')
  } else {
    process.argv.splice(2, 1)
    await load(`cluster/commands/${name}`)
  }
}

/** `help COMMAND` means `COMMAND --help`. */
function withHelpAsOption(words) {
  return words[0] === 'help' && words.length > 1 ? [words[1], '--help'] : words
}

function load(program) {
  return import(pathToFileURL(programFile(program)).href)
}

function usage() {
  const width = Math.max(...Object.keys(COMMANDS).map((name) => name.length))
  const rows = Object.entries(COMMANDS).map(([name, { summary }]) => {
    return `  ${name.padEnd(width)}  ${summary}\n`
  })
  const more = '`sekali help COMMAND` shows its options, and `sekali --version` the version.'
  return `Usage: sekali COMMAND [options]\n\n${rows.join('')}\n${more}\n`
}
