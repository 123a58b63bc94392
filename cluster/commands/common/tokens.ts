// Draws the token of a client. CLIENTS_FILE gets only its SHA-256 hash.

import { hash, randomBytes } from 'node:crypto'
import type { ClientsFile } from '../../../client/contract/files/clients-file.ts'

export type Token = NonNullable<ClientsFile['clients'][number]['tokens']>[number]

const TOKEN_BYTES = 32
/**
 * Each token begins with this text. So people, and programs that look for leaked secrets, can
 * recognise a token.
 */
const TOKEN_PREFIX = 'sekali_'

export function drawToken(until?: string): { token: string; entry: Token } {
  const token = TOKEN_PREFIX + randomBytes(TOKEN_BYTES).toString('base64url')
  return { token, entry: { sha256: hash('sha256', token), ...(until !== undefined && { until }) } }
}
