// GET /backup: sends the data of this node in the format of client/contract/files/backup.ts.

import { Hono } from 'hono'
import { z } from 'zod'
import {
  BACKUP_MEDIA_TYPE,
  backupQuerySchema,
  CLUSTER_HEADER,
  COMPRESSED_FORMAT,
  FORMAT_HEADER,
  SAVED_HEADER,
} from '../../../client/contract/files/backup.ts'
import { SekaliError } from '../../../client/errors.ts'
import type { Caller } from '../../front/access/caller.ts'
import type { Node, Snapshot } from '../../front/api.ts'
import type { Env } from '../../front/http/env.ts'
import { badParameter } from '../../front/http/query.ts'
import { query, route } from '../../front/http/route.ts'
import { waitUntilFresh } from '../../front/http/wait.ts'
import { ZSTD_IN_THREADS } from '../../machine/packs/zstd.ts'
import { framesOf } from './frames.ts'
import { identify } from './history.ts'

/** Each holds several copies of a frame, which can have 8 MiB. */
const BACKUPS_MAX = 4

/** `onSaved` is called when a client reports that it has saved a backup. */
export function backupRoutes(node: Node, onSaved: () => void) {
  let running = 0
  return new Hono<Env>().get(
    '/backup',
    route('backup', {
      id: 'getBackup',
      summary: 'Everything that is stored, or only what is new',
      description:
        'For `sekali backup`, which checks the stream and writes it into a folder. The stream has all events after ' +
        '`after`, then all locks, the queue and the cache, and at its end a summary. It has no content that ' +
        'was forgotten before the request. A client with `operate`, and `read` for `**`, has the right ' +
        '`backup` too. With the header `Sekali-Backup-Format: 3`, the events may come compressed. ' +
        'HEAD with the header `Sekali-Backup-Saved` tells the metrics that a backup up to `after` is saved.',
      answers: {
        200: {
          description: 'Frames, as client/contract/files/backup.ts describes them.',
          content: { [BACKUP_MEDIA_TYPE]: { schema: z.string().meta({ format: 'binary' }) } },
        },
      },
      problems: ['no_leader', 'behind', 'position_ahead', 'rebuilding', 'stopping', 'overloaded'],
    }),
    query(backupQuerySchema, { after: 0 }),
    async (c) => {
      const { after, ...freshness } = c.req.valid('query')
      if (running === BACKUPS_MAX) {
        throw new SekaliError('overloaded', `this node is sending ${running} backups already`, {
          limit: { name: 'backupsMax', value: BACKUPS_MAX },
        })
      }
      if (!c.env.outgoing.closed) running += 1
      c.env.outgoing.once('close', () => running--)
      const isLastCopy = freshness.consistency === 'local' && node.backend.divergedFrom !== null
      if (!isLastCopy) await waitUntilFresh(node, freshness)
      if (freshness.consistency === 'linearizable') await identify(node)
      const snapshot = await node.backend.snapshot(isLastCopy)
      const { appliedIndex, leader } = node.backend.standing()
      if (appliedIndex === 0 && leader === null) {
        throw new SekaliError('no_leader', 'this node has no data: it has not joined a cluster yet')
      }
      if (snapshot.history === '') {
        throw new SekaliError('no_leader', 'the cluster was restored, and has had no leader since')
      }
      c.env.outgoing.setHeader(CLUSTER_HEADER, snapshot.cluster ?? '')
      if (!(await canBeginAfter(after, snapshot))) {
        throw badParameter('after', 'is not the end of a backup of this cluster')
      }
      if (c.req.header(SAVED_HEADER) !== undefined) onSaved()
      const mayCompress = Number(c.req.header(FORMAT_HEADER)) >= COMPRESSED_FORMAT
      const compress = mayCompress ? ZSTD_IN_THREADS.compress : null
      const all = framesOf(snapshot, after, () => node.backend.snapshot(isLastCopy), compress)
      const frames = ReadableStream.from(untilFailure(all, c.get('caller'), node))
      return new Response(frames, { headers: { 'content-type': BACKUP_MEDIA_TYPE } })
    },
  )
}

/** Events that were stored together are one value, so no backup ends between them. */
async function canBeginAfter(after: number, { position, events }: Snapshot): Promise<boolean> {
  return after === position || (after < position && (await events(after))?.next !== after)
}

/** Without its last frame, a backup is incomplete. So the client notices that the stream ended early. */
async function* untilFailure(
  frames: AsyncIterable<Uint8Array>,
  caller: Caller,
  { log }: Pick<Node, 'log'>,
) {
  try {
    for await (const frame of frames) {
      caller.needStillRole('backup')
      yield frame
    }
  } catch (error) {
    log.error('a backup was interrupted', { error: String(error) })
  }
}
