// Runs the programs that the documentation shows. tests/interop runs the one in Go, because its first build takes
// a minute.

import { describeLanguage } from './language.ts'

/** Without its optimizing compiler, Java needs half as much CPU time for such a short program. */
const QUICK_JAVA = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC']

await describeLanguage({
  name: 'Java',
  file: 'Publish.java',
  command: ['java', ...QUICK_JAVA],
  version: '--version',
  call: /System\.out\.println[^;]+;/,
})

await describeLanguage({
  name: 'bash and curl',
  file: 'publish.sh',
  command: ['bash'],
  version: '--version',
})
