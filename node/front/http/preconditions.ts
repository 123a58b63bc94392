// Applies the parameters `if_identity` and `session`, which any route may get beside its own.

import type { IncomingMessage } from 'node:http'
import { Hono } from 'hono'
import type { z } from 'zod'
import {
  IF_IDENTITY,
  ifIdentitySchema,
  SESSION,
  sessionSchema,
} from '../../../client/contract/api/preconditions.ts'
import type { Replicated } from '../../machine/records/replicated-records.ts'
import { SESSIONS, type Session, SessionMachine } from '../../machine/records/sessions.ts'
import type { Node } from '../api.ts'
import type { Capability } from './capability.ts'
import type { Env, Guard } from './env.ts'
import { badParameter } from './query.ts'
import { refuseIfUnreadable, waitForEarlierWrites } from './wait.ts'

/** Room for SESSIONS_MAX ids of the greatest length. */
const SESSIONS_BYTES_MAX = 128 * 1024

export const sessions: Capability & Replicated = {
  replicated: {
    create: (records) => new SessionMachine(records),
    bytesMax: SESSIONS_BYTES_MAX,
  },
  tags: {},
  open: () => ({ routes: new Hono<Env>(), metrics: {} }),
}

export interface Preconditions {
  readonly identity: string | undefined
  readonly session: Session | undefined
}

/** Removes them from the URL, so that the route reads only its own parameters. */
export function takePreconditions(incoming: IncomingMessage, isFenced: boolean): Preconditions {
  const identity = take(incoming, IF_IDENTITY, ifIdentitySchema)
  const session = isFenced ? take(incoming, SESSION, sessionSchema) : undefined
  if (session === undefined) return { identity, session }
  const [id, generation, epoch] = session.split('.')
  return { identity, session: [id!, Number(generation), Number(epoch)] }
}

function take(incoming: IncomingMessage, name: string, schema: z.ZodString): string | undefined {
  const url = incoming.url!
  const queryAt = url.indexOf('?') + 1
  if (queryAt === 0 || !url.includes(name, queryAt)) return undefined
  const parts = url.slice(queryAt).split('&')
  const place = parts.findIndex((part) => part.startsWith(`${name}=`))
  if (place === -1) return undefined
  const value = parts.splice(place, 1)[0]!.slice(name.length + 1)
  if (!schema.safeParse(value).success) throw badParameter(name, 'has the wrong form')
  incoming.url =
    parts.length === 0 ? url.slice(0, queryAt - 1) : url.slice(0, queryAt) + parts.join('&')
  return value
}

export async function guardOf(node: Node, { identity, session }: Preconditions): Promise<Guard> {
  const { backend } = node
  const deadlineMs = node.monotonicMs() + node.publishDeadlineMs
  if (identity !== undefined && identity !== backend.standing().identity) {
    await refuseOtherCluster(node, identity, deadlineMs)
  }
  if (session === undefined) return []
  const [id, , epoch] = session
  if (epoch > backend.machine(SessionMachine).epochOf(id)) {
    await backend.request([[SESSIONS, ['fence', ...session]]], deadlineMs)
  }
  return [[SESSIONS, ['check', ...session]]]
}

async function refuseOtherCluster(node: Node, identity: string, deadlineMs: number): Promise<void> {
  // An identity never changes while a node runs, but a node that lags may not have it yet.
  if (node.backend.standing().identity === null) {
    await refuseIfUnreadable(node)
    await waitForEarlierWrites(node.backend, deadlineMs)
  }
  if (node.backend.standing().identity === identity) return
  throw badParameter(IF_IDENTITY, 'is not that of this cluster; the request had no effect')
}
