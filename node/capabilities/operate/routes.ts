// The routes that show the state of this node and of the cluster.

import { Hono } from 'hono'
import { overviewSchema } from '../../../client/contract/api/overview.ts'
import { freshnessQuerySchema } from '../../../client/contract/api/read.ts'
import {
  type Cluster,
  clusterSchema,
  type DigestAnswer,
  digestAnswerSchema,
  digestQuerySchema,
  type Health,
  healthSchema,
  livenessSchema,
  type Member,
  readinessQuerySchema,
  type Stats,
  statsSchema,
  type UnreadyReason,
} from '../../../client/contract/api/state.ts'
import { SekaliError } from '../../../client/errors.ts'
import type { Backend, Node } from '../../front/api.ts'
import type { Env } from '../../front/http/env.ts'
import { RETRY_AFTER } from '../../front/http/openapi/document.ts'
import { query, route } from '../../front/http/route.ts'
import { isUnreadable, waitUntilFresh } from '../../front/http/wait.ts'
import type { WaitingNode } from '../../peers/peer-addresses.ts'
import { figuresOf, roundSeconds } from './figures.ts'

const DIGEST_WAIT_MS_MAX = 2_000

const WHY: Readonly<Record<UnreadyReason, string>> = {
  no_leader: 'this node has not heard a leader yet, or for longer than the grace time',
  rebuilding: 'the state is being rebuilt',
  behind:
    'this node has not caught up: it has just started, may not vote yet, lacks the clients of the voters, or has a slow or full disk',
  stopping: 'this node is stopping',
}

export function operateRoutes(node: Node) {
  const { backend } = node
  return new Hono<Env>()
    .get(
      '/stats',
      route('observe', {
        id: 'getStats',
        summary: 'Counters, topics and digest',
        description:
          'The fields outside `node` are replicated: they are the same on all nodes with the same applied_index, apart from `node.unlogged_duplicates`. ' +
          'Always, received = unique_processed + duplicate_dropped.',
        answer: statsSchema,
        problems: ['no_leader', 'behind', 'position_ahead'],
      }),
      query(freshnessQuerySchema),
      async (c) => {
        if (!isUnreadable(node)) await waitUntilFresh(node, c.req.valid('query'))
        const unlogged = await backend.quickDuplicates?.report()
        return c.json(statsOf(node, unlogged?.()))
      },
    )
    .get(
      '/digest',
      route('observe', {
        id: 'getDigest',
        summary: 'Checksums of everything that is stored',
        description:
          'There are two digests: one of all events, and one of everything that can change. If two nodes have the ' +
          'same digests at the same index, they store the same. If this node has not applied the index yet, the ' +
          'call waits briefly.',
        answer: digestAnswerSchema,
        problems: ['digest_gone', 'position_ahead', 'no_leader', 'behind', 'rebuilding'],
      }),
      query(digestQuerySchema),
      async (c) => {
        const { index: asked, ...freshness } = c.req.valid('query')
        await waitUntilFresh(node, freshness)
        return c.json(await digestOf(node, asked))
      },
    )
    .get(
      '/cluster',
      route('token', {
        id: 'getCluster',
        summary: 'The members, the leader, and how far each member is',
        answer: clusterSchema,
      }),
      (c) => {
        const { nodeId, role, term, leader, commitIndex, appliedIndex } = backend.standing()
        const { standing, log_format } = backend.process()
        const { mayFail, copies, votersMin } = backend.quorum()
        return c.json<Cluster>({
          node_id: nodeId,
          role,
          term,
          leader,
          standing,
          commit_index: commitIndex,
          applied_index: appliedIndex,
          log_format,
          members: [
            ...backend.members().map((one) => ({ ...one, copy: node.view.copyOf(one.node_id) })),
            ...node.view.waiting().map(waitingMember),
          ],
          may_fail: mayFail,
          copies,
          voters_min: votersMin,
          duplicate_ids: node.view
            .duplicates()
            .map(({ node_id, peer_url }) => ({ node_id, peer_url })),
          ...(node.shard !== null && { shard: node.shard }),
        })
      },
    )
    .get(
      '/overview',
      route('observe', {
        id: 'getOverview',
        summary: 'The whole cluster as this node knows it, and how old this information is',
        description: 'Never waits. If a report is not `fresh`, it may be out of date.',
        answer: overviewSchema,
      }),
      (c) => c.json({ ...node.view.overview(), control_url: node.controlUrl }),
    )
    .get(
      '/health',
      route('observe', {
        id: 'getHealth',
        summary: 'Health, for people and for machines',
        answers: {
          200: {
            description: 'Healthy.',
            content: { 'application/json': { schema: healthSchema } },
          },
          503: {
            description: 'Unhealthy; `reasons` says why.',
            content: { 'application/json': { schema: healthSchema } },
            headers: { 'retry-after': RETRY_AFTER },
          },
        },
      }),
      (c) => {
        const health = healthOf(backend)
        return health.status === 'healthy'
          ? c.json(health)
          : c.json(health, 503, { 'retry-after': '1' })
      },
    )
    .get(
      '/livez',
      route('nothing', {
        id: 'getLiveness',
        isForOps: true,
        summary: 'The process answers',
        answer: livenessSchema,
      }),
      (c) => c.json({ status: 'alive' }),
    )
    .get(
      '/readyz',
      route('nothing', {
        id: 'getReadiness',
        isForOps: true,
        summary: 'Can this node serve requests?',
        description:
          '200 once the node has caught up with a leader and counts for the majority. From then on, a normal election does not change the response; READY_GRACE_MS without a leader do.',
        answer: healthSchema,
        problems: ['no_leader', 'not_leader', 'rebuilding', 'behind', 'stopping'],
      }),
      query(readinessQuerySchema, { leader: '1' }),
      (c) => {
        const [reason] = backend.unready()
        const refusal = backend.readRefusal()
        if (reason !== undefined) {
          const namesFork = refusal?.code === reason && backend.divergedFrom !== null
          const saysMore = namesFork || refusal?.code === 'no_leader'
          throw saysMore ? refusal : new SekaliError(reason, WHY[reason])
        }
        const { leader } = c.req.valid('query')
        if ((leader === '1' || leader === 'true') && backend.standing().role !== 'leader') {
          throw new SekaliError('not_leader', 'this node is not the leader')
        }
        return c.json(healthOf(backend))
      },
    )
}

/** It has no `url`, because clients send requests to every URL that they find here. */
function waitingMember({ node_id, peer_url, newest_log_format }: WaitingNode): Member {
  return {
    ...{ node_id, url: null, peer_url, membership: 'waiting', self: false, leader: false },
    ...{ newest_log_format, state: 'unknown', match_index: null, lag: null },
    ...{ counts: false, recently_active: false },
  }
}

function healthOf(backend: Backend): Health {
  const { nodeId, role, term, leader, ...standing } = backend.standing()
  const reasons = [...backend.unready()]
  return {
    status: reasons.length === 0 ? 'healthy' : 'unhealthy',
    reasons,
    node_id: nodeId,
    role,
    term,
    leader_id: leader?.node_id ?? null,
    commit_index: standing.commitIndex,
    applied_index: standing.appliedIndex,
    last_position: standing.lastPosition,
    uptime_seconds: roundSeconds(backend.process().uptimeSeconds),
  }
}

function statsOf(
  { backend, admission, instruments, meters, shard }: Node,
  unlogged: number | undefined,
): Stats {
  const { lastEndMs, progress } = instruments.scrub()
  const { topics, topicsTotal, stateDigest } = backend.events.stats()
  const { forwarded, standing, diskLow, lastTerm, lastIndex } = backend.process()
  const differing = Object.entries(instruments.settingsFileDiffers()).flatMap(([name, differs]) =>
    differs ? [name] : [],
  )
  const figures = figuresOf(backend)
  figures.received += unlogged ?? 0
  figures.duplicate_dropped += unlogged ?? 0
  const { received, duplicate_dropped: duplicates } = figures
  return {
    node_id: backend.standing().nodeId,
    ...(shard !== null && { shard }),
    ...figures,
    dedup_rate_percent: received === 0 ? 0 : Math.round((duplicates / received) * 100_000) / 1_000,
    topics: backend.readRefusal() === null ? [...topics] : [],
    topics_total: topicsTotal,
    state_digest: stateDigest,
    node: {
      requests: admission.requests,
      rejected: admission.rejected,
      forwarded,
      pending: admission.pending,
      ...(unlogged !== undefined && { unlogged_duplicates: unlogged }),
      standing,
      last_entry: { term: lastTerm, index: lastIndex },
      ...(backend.divergedFrom !== null && { diverged_from: backend.divergedFrom }),
      ...(differing.length > 0 && { differing_files: differing }),
      disk_low: diskLow,
      event_loop_delay_ms: instruments.eventLoopDelayMs(),
      scrub: {
        last_end: lastEndMs === null ? null : new Date(lastEndMs).toISOString(),
        progress: Math.round(progress * 1_000) / 1_000,
        damage_found: meters.damageFound,
      },
    },
  }
}

async function digestOf(
  { backend, monotonicMs }: Node,
  asked: number | undefined,
): Promise<DigestAnswer> {
  const index = asked ?? backend.events.stats().appliedIndex
  if (!(await backend.waitForApplied(index, monotonicMs() + DIGEST_WAIT_MS_MAX))) {
    const isUpToDate = await backend.linearize(monotonicMs() + DIGEST_WAIT_MS_MAX)
    const { appliedIndex } = backend.standing()
    if (!isUpToDate) {
      throw new SekaliError('behind', `this node has not applied index ${index} yet`)
    }
    if (appliedIndex < index) {
      const detail = `index is ${index}, but this cluster has only come to ${appliedIndex}`
      throw new SekaliError('position_ahead', detail, { field: 'index' })
    }
  }
  const digests = backend.events.digestsAt(index)
  if (digests === null) {
    throw new SekaliError('digest_gone', `the digest of index ${index} is no longer kept`)
  }
  return { index, digest: digests.events, state_digest: digests.records }
}
