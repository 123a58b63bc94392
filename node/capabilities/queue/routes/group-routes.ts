// The HTTP routes for groups of workers. They create, change and remove groups, and list groups, their
// totals and dead messages.

import { Hono } from 'hono'
import {
  deadAnswerSchema,
  deadQuerySchema,
  GROUP_DEFAULT,
  type GroupsAnswer,
  groupQuerySchema,
  groupRemovedSchema,
  groupSchema,
  groupSettingsSchema,
  groupsAnswerSchema,
  groupsQuerySchema,
  type QueueStats,
  queueStatsSchema,
} from '../../../../client/contract/api/queue.ts'
import { SekaliError } from '../../../../client/errors.ts'
import { Audit } from '../../../front/access/audit.ts'
import type { Caller } from '../../../front/access/caller.ts'
import { answerJson } from '../../../front/http/answer.ts'
import { type Env, isGone } from '../../../front/http/env.ts'
import { WRITES } from '../../../front/http/openapi/operation.ts'
import { badParameter } from '../../../front/http/query.ts'
import { json, query, route } from '../../../front/http/route.ts'
import { waitForPosition } from '../../../front/http/wait.ts'
import { deadAfter } from '../local/dead-list.ts'
import type { GroupFigures } from '../local/figures.ts'
import type { QueueApi } from '../local/queue-service.ts'
import type { DeadLetter } from '../replicated/dead-letters.ts'
import type { Group } from '../replicated/group.ts'
import { maySeeGroupOf, setUpGroup } from './set-up.ts'
import { positionFor, recordedStart, shownStart } from './start.ts'

export function groupRoutes(api: QueueApi) {
  const { service } = api
  const figures = async (group: Group, caller: Caller) => {
    const rights = caller.may('work', group.record.topic) ? {} : { read_only: true as const }
    return { ...(await figuresOf(api, group)), ...rights }
  }
  return new Hono<Env>()
    .put(
      '/queue/groups',
      route('work', {
        id: 'setUpGroup',
        isFenced: true,
        summary: 'Create or change a group',
        description:
          'If nobody has created the group, its first worker creates it with default settings. ' +
          'Settings that you leave out do not change. `start` can never change.',
        answer: groupSchema,
        problems: [
          ...WRITES,
          'group_exists',
          'group_overlaps',
          'group_not_found',
          'position_ahead',
          'limit_reached',
        ],
      }),
      json(groupSettingsSchema, { topic: 'orders', max_deliveries: 2 }),
      async (c) => {
        const asked = c.req.valid('json')
        const { topic, group: name, order, per_key, max_deliveries, retry_seconds } = asked
        c.get('caller').need('work', topic, 'topic')
        const given = {
          order,
          perKey: per_key,
          maxDeliveries: max_deliveries,
          retrySeconds: retry_seconds,
          fair: asked.fair,
          paused: asked.paused,
          rate: asked.rate,
        }
        // Drops the settings that the client did not send, so that they keep their old values.
        const settings = JSON.parse(JSON.stringify(given))
        // Before the position is read, so that all events up to this time are before it.
        const dueToMs = asked.start === 'now' ? api.backend.events.dueToMs : 0
        const after = await positionFor(asked, api)
        const op = {
          topic,
          group: name,
          start: recordedStart(asked.start),
          after,
          dueToMs,
          settings,
          ...(asked.allow_overlap && { allowsOverlap: true as const }),
        }
        const group = await setUpGroup(api, op, asked, c.var, () => isGone(c))
        return c.json({ ...settingsOf(group), ...(await api.figures.promptly(group)) })
      },
    )
    .get(
      '/queue/groups',
      route('token', {
        id: 'listGroups',
        summary: 'Groups, and how many messages wait in them',
        description:
          'Those whose topics you may `read` or `work` on, or all with `observe`, in the order in which they were created.',
        answer: groupsAnswerSchema,
        problems: ['no_leader', 'behind', 'group_not_found', 'forbidden', 'other_shard'],
      }),
      query(groupsQuerySchema, { topic: 'orders', group: 'default' }),
      async (c) => {
        const { topic, group: name, limit } = c.req.valid('query')
        const maySee = visibleTo(c.get('caller'), topic)
        await service.catchUp()
        const found = [...service.machine.groups].filter(({ record }) => {
          return (
            maySee(record.topic) &&
            (topic ?? record.topic) === record.topic &&
            (name ?? record.group) === record.group
          )
        })
        if (name !== undefined && found.length === 0) throw notFound(name)
        found.sort((one, other) => one.number - other.number)
        if (limit) found.sort((one, other) => other.deadCount - one.deadCount)
        const groups = await Promise.all(
          found.slice(0, limit).map((group) => figures(group, c.get('caller'))),
        )
        return c.json<GroupsAnswer>(limit ? { groups, total: found.length } : { groups })
      },
    )
    .get(
      '/queue/dead',
      route('work', {
        id: 'listDeadMessages',
        summary: 'Messages that failed too often',
        description:
          'They stay here until somebody redrives them, or acks them by their positions.',
        answer: deadAnswerSchema,
        problems: ['no_leader', 'behind', 'overloaded', 'group_not_found', 'position_ahead'],
      }),
      query(deadQuerySchema, { topic: 'orders' }),
      async (c) => {
        const { topic, group: name = GROUP_DEFAULT, after = 0, limit } = c.req.valid('query')
        c.get('caller').need('work', topic, 'topic')
        await service.catchUp()
        const group = service.machine.group(topic, name)
        if (group === undefined) throw notFound(name)
        await waitForPosition(api, 'after', after)
        await api.sweep.catchUp(group)
        const page: DeadLetter[] = []
        for (const letter of deadAfter(after, group, service.machine.bundles)) {
          if (page.push(letter) > limit) break
        }
        const texts = await api.messages.texts(
          page
            .slice(0, limit)
            .map(({ position, failures, replay }) =>
              replay ? [position, failures, false, replay] : [position, failures],
            ),
        )
        const messages = texts.flatMap((text, place) => {
          const reason = JSON.stringify(page[place]!.reason)
          return text === null ? [] : [`${text.slice(0, -1)},"reason":${reason}}`]
        })
        const forgotten = page.filter((_, place) => texts[place] === null)
        if (forgotten.length > 0)
          await service.drop(
            group,
            forgotten.map(({ position }) => position),
          )
        const next = texts.length < page.length ? page[texts.length - 1]!.position : null
        return answerJson(`{"messages":[${messages}],"next":${next}}`)
      },
    )
    .delete(
      '/queue/groups',
      route('work', {
        id: 'removeGroup',
        isFenced: true,
        summary: 'Remove a group with its settings and messages',
        description: 'The events stay.',
        answer: groupRemovedSchema,
        problems: ['no_leader', 'behind', 'stopping', 'rebuilding', 'outcome_unknown'],
      }),
      query(groupQuerySchema, { topic: 'orders' }),
      async (c) => {
        const { topic, group: name = GROUP_DEFAULT } = c.req.valid('query')
        if (topic === undefined) throw badParameter('topic', 'is missing')
        c.get('caller').need('work', topic, 'topic')
        const group = await service.find(topic, name)
        const audit = new Audit(api, c.get('caller'), 'remove_group', { topic, group: name })
        if (group !== null) await audit.run(() => service.remove(group, c.get('guard')))
        return c.json({ status: 'ok', removed: group !== null })
      },
    )
}

/** The totals of the groups that the caller may list. */
export function statsRoutes(api: QueueApi) {
  return new Hono<Env>().get(
    '/queue/stats',
    route('token', {
      id: 'getQueueStats',
      summary: 'The totals of the queue',
      description: 'The sums over the groups that GET /queue/groups lists for you, in this shard.',
      answer: queueStatsSchema,
      problems: ['no_leader', 'behind', 'forbidden'],
    }),
    async (c) => {
      const maySee = visibleTo(c.get('caller'), undefined)
      await api.service.catchUp()
      const groups = [...api.service.machine.groups].filter(({ record }) => maySee(record.topic))
      return c.json(totalsOf(await Promise.all(groups.map((group) => figuresOf(api, group)))))
    },
  )
}

function totalsOf(groups: readonly GroupFigures[]): QueueStats {
  const sumOf = (name: Exclude<keyof QueueStats, 'groups' | 'oldest_seconds'>): number =>
    groups.reduce((sum, group) => sum + (group[name] ?? 0), 0)
  const ages = groups.flatMap(({ oldest_seconds }) => oldest_seconds ?? [])
  return {
    groups: groups.length,
    scheduled: sumOf('scheduled'),
    waiting: sumOf('waiting'),
    held: sumOf('held'),
    retrying: sumOf('retrying'),
    dead: sumOf('dead'),
    done: sumOf('done'),
    discarded: sumOf('discarded'),
    forgotten: sumOf('forgotten'),
    oldest_seconds: ages.length === 0 ? null : Math.max(...ages),
  }
}

async function figuresOf({ sweep, figures }: QueueApi, group: Group) {
  await sweep.catchUp(group)
  return { ...settingsOf(group), ...(await figures.of(group)) }
}

function settingsOf({ record }: Group): Omit<GroupsAnswer['groups'][number], keyof GroupFigures> {
  return {
    topic: record.topic,
    group: record.group,
    start: shownStart(record.start),
    order: record.order,
    per_key: record.perKey,
    max_deliveries: record.maxDeliveries,
    retry_seconds: [...record.retrySeconds],
    fair: record.fair ?? false,
    paused: record.paused ?? false,
    rate: record.rate ?? null,
  }
}

/** Refuses a caller who could see none of the groups that it asks for. */
function visibleTo(caller: Caller, asked: string | undefined): (topic: string) => boolean {
  const maySee = (topic: string): boolean => maySeeGroupOf(topic, caller)
  const seesSome =
    maySee(asked ?? '**') || (asked === undefined && (caller.has('read') || caller.has('work')))
  if (!seesSome) caller.need('work', asked ?? '**', 'topic')
  caller.needShard(asked ?? '**', 'topic')
  return maySee
}

function notFound(name: string): SekaliError {
  return new SekaliError(
    'group_not_found',
    `the group ${name} does not exist; its first worker, or PUT /queue/groups, creates it`,
  )
}
