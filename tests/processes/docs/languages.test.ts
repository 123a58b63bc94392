// Runs the programs that the documentation shows. `npm run test:tools` runs the one in Go, because its first build takes
// a minute.

import { describeLanguage } from './language.ts'

/** Without its optimizing compiler, Java needs half as much CPU time for such a short program. */
const QUICK_JAVA = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC']

for (const [name, file, ...command] of [
  ['Python', 'publish.py', 'python3'],
  ['Java', 'Publish.java', 'java', ...QUICK_JAVA],
  ['bash and curl', 'publish.sh', 'bash'],
] as const)
  await describeLanguage({ name, file, command, version: '--version' })
