// How far each member has come in deleting erased content from its files.

import { z } from 'zod'

export const purgeRequestSchema = z
  .strictObject({
    index: z.int().nonnegative().optional().meta({
      description:
        'From the first response. Without it, the request is about all erasures until now.',
    }),
  })
  .meta({ id: 'PurgeRequest' })

export const purgeAnswerSchema = z
  .object({
    index: z.int().nonnegative().meta({
      description: 'The response is about the erasures up to this index of the Raft log.',
    }),
    members: z.array(
      z.object({
        node_id: z.string(),
        state: z.enum(['done', 'working', 'down', 'outdated']).meta({
          description:
            '`done`: neither its store nor its log has the content. `down`: this node does not hear it. ' +
            '`outdated`: it runs a release that does not erase its log.',
        }),
        copies: z.array(z.string()).meta({
          description:
            'Folders in its DATA_DIR that may still have the content, and that only an operator may delete.',
        }),
      }),
    ),
  })
  .meta({ id: 'PurgeAnswer' })

export type PurgeAnswer = z.infer<typeof purgeAnswerSchema>
