// Writes the status line and the headers of the answers that do not pass node:http (repeated.ts).
// Most lines are the same in many answers, so they are made only once.

import { MEMBERS_HEADER } from '../../../client/contract/api/headers.ts'
import type { Node, Standing } from '../api.ts'
import { type Answer, headerLines, JSON_TYPE, standingHeaders, statusLine } from './answer.ts'

const JSON_LINE = headerLines(JSON_TYPE)
const CLOSE_LINE = headerLines({ connection: 'close' })

type Needs = Pick<Node, 'backend' | 'wallMs' | 'shard' | 'memberNews'>

export class AnswerHeads {
  readonly #node: Needs
  readonly #keepAliveLine: string
  #standing: Standing | null = null
  #standingLines = ''
  #second = Number.NaN
  #dateLine = ''

  constructor(node: Needs, keepAliveTimeoutMs: number) {
    this.#node = node
    const seconds = Math.floor(keepAliveTimeoutMs / 1_000)
    this.#keepAliveLine = headerLines({ 'keep-alive': `timeout=${seconds}` })
  }

  /** `isLast`: the connection ends after this answer. */
  of({ status = 200, headers = {} }: Answer, bodyBytes: number, isLast: boolean): string {
    this.#refresh()
    const type = 'content-type' in headers ? '' : JSON_LINE
    const connection = isLast ? CLOSE_LINE : this.#keepAliveLine
    const { text } = this.#node.memberNews
    const news = text === null || status === 401 ? '' : `${MEMBERS_HEADER}: ${text}\r\n`
    const own = `${news}${type}${headerLines(headers)}content-length: ${bodyBytes}\r\n`
    return `${statusLine(status)}${this.#standingLines}${own}${this.#dateLine}${connection}\r\n`
  }

  #refresh(): void {
    const standing = this.#node.backend.standing()
    if (standing !== this.#standing) {
      this.#standing = standing
      this.#standingLines = headerLines(standingHeaders(this.#node))
    }
    const second = Math.floor(this.#node.wallMs() / 1_000)
    if (second !== this.#second) {
      this.#second = second
      this.#dateLine = headerLines({ date: new Date(1_000 * second).toUTCString() })
    }
  }
}
