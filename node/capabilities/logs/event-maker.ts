// Maps log records to events: their topic, source, timestamp and payload.

import { NAME_CODE_POINTS_MAX } from '../../../client/contract/api/limits.ts'
import { timestampOf } from '../../../client/contract/logs/log-time.ts'
import type { MadeEvent } from '../../front/ingest/batch-writer.ts'
import { Part } from '../../front/ingest/part.ts'
import type { LogRecord, Reading, Resource, Scope } from './decoded.ts'
import { SEVERITY_NAMES } from './severity.ts'
import { quoted } from './values.ts'

const TOPIC_PREFIX = 'logs.'

/** For the records of one resource. */
export class EventMaker {
  readonly #topic: Part
  readonly #source: Part
  readonly #arrival: string
  readonly #resource: string
  /** The members `resource` and `scope`. */
  #origin = ''

  constructor({ attributes, service, source }: Resource, topic: string | null, arrival: string) {
    this.#topic = new Part(Buffer.from(topic ?? topicOf(service)))
    this.#source = new Part(Buffer.from(cut(source)))
    this.#arrival = arrival
    this.#resource = `,"resource":${attributes}`
  }

  /** For the records that follow. */
  setScope({ name, version, attributes }: Scope): void {
    const members =
      (attributes === '{}' ? '' : `,"attributes":${attributes}`) +
      optional('name', name) +
      optional('version', version)
    this.#origin = this.#resource + (members === '' ? '' : `,"scope":{${members.slice(1)}}`)
  }

  /** `isCanonical`: no value that is decoded so far keeps its sorted JSON from being the canonical form. */
  make(record: LogRecord, reading: Reading | null, isCanonical: boolean): MadeEvent {
    const { severityNumber, severityText, body, attributes } = record
    const timeNs = reading?.timeNs || record.timeNs || record.observedTimeNs
    const severity = severityMembers(severityNumber, severityText)
    const origin = optional('event_name', record.eventName) + this.#origin
    const trace = traceMember('span_id', record.spanId) + traceMember('trace_id', record.traceId)
    const differs =
      reading !== null &&
      (reading.severityNumber !== severityNumber ||
        reading.body !== body ||
        reading.attributes !== attributes)
    return {
      topic: this.#topic,
      source: this.#source,
      timestamp: timeNs === 0n ? this.#arrival : timestampOf(timeNs),
      payload: `{"body":${body}${severity},"attributes":${attributes}${origin}${trace}}`,
      canonical: isCanonical
        ? `{"attributes":${attributes},"body":${body}${origin}${severity}${trace}}`
        : null,
      stored: differs
        ? `{"body":${reading.body}${severityMembers(reading.severityNumber, severityText)},"attributes":${reading.attributes}${origin}${trace}}`
        : null,
    }
  }
}

const severityMembers = (number: number, text: string): string =>
  (text === '' || text === SEVERITY_NAMES[number] ? USUAL_SEVERITIES[number] : undefined) ??
  severityJson(number, text)

const severityJson = (number: number, text: string): string =>
  [
    optional('severity', text || (SEVERITY_NAMES[number] ?? '')),
    number === 0 ? '' : `,"severity_number":${number}`,
  ].join('')

const USUAL_SEVERITIES = SEVERITY_NAMES.map((name, number) => severityJson(number, name))

/** One level for each service, so that `logs.*` matches them all, and no name is a pattern. */
function topicOf(service: string): string {
  const name = cut(service.trim()).replace(/[^\p{L}\p{M}\p{N}_-]/gu, '_')
  return cut(TOPIC_PREFIX + (name || 'unknown'))
}

function cut(name: string): string {
  if (name.length <= NAME_CODE_POINTS_MAX) return name
  return [...name.slice(0, 2 * NAME_CODE_POINTS_MAX)].slice(0, NAME_CODE_POINTS_MAX).join('')
}

function optional(name: string, text: string): string {
  return text === '' ? '' : `,"${name}":${quoted(text)}`
}

/** An id of zeros means that there is none. */
const traceMember = (name: string, id: string): string =>
  id !== '' && /[^0]/.test(id) ? optional(name, id) : ''
