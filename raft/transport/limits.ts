// The limits for connections between nodes.

export interface TransportLimits {
  readonly frameBytesMax: number
  readonly queueBytesMax: number
  readonly queueMessagesMax: number
  readonly keepaliveMs: number
  readonly linkSilenceMs: number
  /**
   * If two processes have the same node id, the second one is refused. But after the first one has
   * been silent for this long, the second one may take its place.
   */
  readonly identityHoldMs: number
  readonly handshakeTimeoutMs: number
  readonly pendingMax: number
  /** Inbound links of the own cluster. Strangers may have as many again. */
  readonly linksMax: number
  readonly redialMinMs: number
  readonly redialMaxMs: number
  readonly noteEveryMs: number
}

/** These three are no settings, because all nodes must use the same values. */
export const MESSAGE_BYTES_MAX = 256 * 1024
export const HANDSHAKE_BYTES_MAX = 4 * 1024
export const REPORT_BYTES_MAX = 4 * 1024

const LINKS_MAX = 32

export const DEFAULT_LIMITS: TransportLimits = {
  frameBytesMax: 16 * 1024 * 1024,
  queueBytesMax: 32 * 1024 * 1024,
  queueMessagesMax: 16 * 1024,
  keepaliveMs: 500,
  linkSilenceMs: 3_000,
  identityHoldMs: 1_000,
  handshakeTimeoutMs: 3_000,
  pendingMax: 64,
  linksMax: LINKS_MAX,
  redialMinMs: 20,
  redialMaxMs: 500,
  noteEveryMs: 10_000,
}

export function checkLimits(limits: TransportLimits): TransportLimits {
  const relations: readonly (readonly [boolean, string])[] = [
    [limits.frameBytesMax >= MESSAGE_BYTES_MAX, `frameBytesMax >= ${MESSAGE_BYTES_MAX}`],
    [limits.frameBytesMax < 2 ** 31, 'frameBytesMax < 2^31'],
    [limits.queueBytesMax >= limits.frameBytesMax, 'queueBytesMax >= frameBytesMax'],
    [limits.queueMessagesMax >= 1, 'queueMessagesMax >= 1'],
    [limits.keepaliveMs >= 1, 'keepaliveMs >= 1'],
    [limits.identityHoldMs >= 2 * limits.keepaliveMs, 'identityHoldMs >= 2 * keepaliveMs'],
    [limits.linkSilenceMs >= limits.identityHoldMs, 'linkSilenceMs >= identityHoldMs'],
    [limits.handshakeTimeoutMs >= 1, 'handshakeTimeoutMs >= 1'],
    [limits.pendingMax >= 1, 'pendingMax >= 1'],
    [limits.redialMinMs >= 1, 'redialMinMs >= 1'],
    [limits.redialMaxMs >= limits.redialMinMs, 'redialMaxMs >= redialMinMs'],
  ]
  for (const [holds, relation] of relations) {
    if (!holds) throw new RangeError(`transport limits: ${relation} does not hold`)
  }
  return limits
}
