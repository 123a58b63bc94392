// The parts of a node that do something for clients, such as the locks. node/machine/README.md explains
// how to add one.

import { sessions } from '../front/http/preconditions.ts'
import { backup } from './backup/index.ts'
import { cache } from './cache/index.ts'
import { events } from './events/index.ts'
import { hooks } from './hooks/index.ts'
import { locks } from './locks/index.ts'
import { logs } from './logs/index.ts'
import { members } from './members/index.ts'
import { operate } from './operate/index.ts'
import { page } from './page/index.ts'
import { queue } from './queue/index.ts'
import { retention } from './retention/index.ts'

export const CAPABILITIES = {
  events,
  locks,
  cache,
  queue,
  retention,
  logs,
  operate,
  members,
  backup,
  hooks,
  page,
  sessions,
}
