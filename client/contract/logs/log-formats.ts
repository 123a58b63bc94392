// What the reader knows of the lines of single programs. One more format is a row here, and a sample in
// tests/cluster/shipper/formats.test.ts. Each pattern must take linear time.

import type { Level } from './log-level.mjs'

export interface TextFormat {
  readonly name: string
  /** Every such line contains it, which spares most other lines the pattern. */
  readonly mark: string
  /** Its named groups become fields, unless one is the line's `level`. With a `status`, the line is a request, and an error if that is a 5xx. */
  readonly pattern: RegExp
  /** Unless the line names a higher one. */
  readonly level?: Level
  /** The line begins with a time of day, and has no date. */
  readonly hasClock?: true
  /** What the line is in the report of the error before it. */
  readonly part?: 'exception' | 'frame' | 'gap'
}

export const NUMERIC_FIELDS: ReadonlySet<string> = new Set(['status', 'bytes', 'duration_ms'])

const pattern = (...parts: Parameters<typeof String.raw>): RegExp =>
  new RegExp(String.raw(...parts))

const REQUEST = String.raw`"(?:(?<method>[A-Z]{1,16}) (?<path>[^\s?]+?)(?=[\s?]|" ))?`
const STATUS = String.raw`(?<status>[1-5]\d\d)`
/** Apache escapes a quote within the request. */
const RESPONSE = String.raw`[^]*?(?<!\\)" ${STATUS}(?: (?<bytes>\d{1,15}))?(?: |$)`
const TIME = String.raw`\[[^\]]{20,32}\]`
const CLOCK = String.raw`\d\d:\d\d:\d\d`
/** Rails repeats the tags of a request in each line of a record. */
const TAGS = String.raw`(?:\[[^\]]{1,64}\] ){0,8}`
const RUBY_HEADER = String.raw`(?:[A-Z], \[[^\]]{20,48}\] [ A-Z]{5} -- : )?`
/** On its console, or in a packet for syslog. */
const HAPROXY = String.raw`(?:\[[A-Z]{5,7}\] [ \d/]{0,12}\(\d{1,9}\) : |<\d{1,3}>[^[]{0,90}\[\d{1,9}\]: )?`

/** The first row that matches counts. */
export const TEXT_FORMATS: readonly TextFormat[] = [
  {
    name: 'the Common Log Format',
    mark: '] "',
    // A virtual host may come first. On a Unix socket, the client is empty.
    pattern: pattern`^(?:(?:\S{1,255} )?(?<client>\S{1,255})? \S{1,64} \S{1,255} )?${TIME} ${REQUEST}${RESPONSE}`,
  },
  {
    name: 'a request of uvicorn',
    mark: ' - "',
    pattern: pattern`^[A-Z]{4,8}: {1,8}(?:(?<client>\S{1,64}):\d{1,5})? - ${REQUEST}${RESPONSE}`,
  },
  {
    name: 'a request of HAProxy',
    mark: ' "',
    pattern: pattern`^${HAPROXY}(?<client>\S{1,64}):\d{1,5} ${TIME} \S{1,99} (?<backend>[^\s/]{1,99})/(?<server>\S{1,99}) (?:-?\d{1,9}/){4}\+?(?<duration_ms>\d{1,9}) ${STATUS} \+?(?<bytes>\d{1,15}) [^"]*${REQUEST}`,
  },
  {
    name: 'a failed server of HAProxy',
    mark: ' is DOWN',
    pattern: pattern`^${HAPROXY}(?:Backup )?Server (?<backend>[^\s/]{1,99})/(?<server>\S{1,99}) is DOWN`,
    level: 'error',
  },
  {
    name: 'a failed backend of HAProxy',
    mark: 'no server available',
    pattern: pattern`^${HAPROXY}(?:backend|proxy) '?(?<backend>[^\s']{1,99})'? has no server available`,
    level: 'error',
  },
  {
    name: 'a duration of PostgreSQL',
    mark: 'LOG:  duration',
    pattern: /LOG: {2}duration: (?<duration_ms>\d{1,12}\.\d{3}) ms/,
  },
  {
    name: 'a warning of Redis',
    mark: ' # ',
    pattern: /^\d{1,9}:[CMSX] \d\d \w{3} \d{4} [\d:.]{12} # /,
    level: 'warn',
  },
  {
    name: "a kill at a container's memory limit",
    mark: 'cgroup out of memory',
    pattern: /^[^"]{0,99}Memory cgroup out of memory: Kill/,
    level: 'error',
  },
  {
    name: 'a worker of Celery',
    mark: '] ',
    pattern: /^\[[\d :,-]{23}: (?<level>DEBUG|INFO|WARNING|ERROR|CRITICAL)\/[^\]]{1,64}\] /,
  },
  {
    name: 'a failure of RQ',
    mark: ' Worker ',
    pattern: pattern`^${CLOCK} Worker \S{1,99}: (?:job \S{1,99} (?:exception raised|failed|has exceeded)|failed to|found an unhandled|Redis connection timeout|could not connect)`,
    level: 'error',
    hasClock: true,
  },
  {
    name: 'a worker of RQ',
    mark: ':',
    pattern: pattern`^${CLOCK} (?:Worker \S{1,99}: |\*{3} Listening on |Successfully completed )`,
    level: 'info',
    hasClock: true,
  },
  {
    name: 'a request of Rails',
    mark: 'Completed ',
    pattern: pattern`^${RUBY_HEADER}${TAGS}Completed ${STATUS} [A-Z][\w -]{1,40} in (?<duration_ms>\d{1,9})ms`,
  },
  {
    name: 'an exception of Rails',
    mark: ' (',
    pattern: pattern`^${TAGS}(?:[A-Z]\w{0,60}(?:(?:::[A-Z]\w{0,60}){1,6}|Error|Exception)) \((?:[^]*\):|[^)]*)$`,
    level: 'error',
    part: 'exception',
  },
  {
    name: 'a frame of Rails',
    mark: ':in ',
    pattern: pattern`^${TAGS}(?:\S{1,60} \([\w.]{1,20}\) )?[^\s:]{1,300}:\d{1,7}:in [\x60'][^']{1,300}'$`,
    part: 'frame',
  },
  {
    name: 'an empty line of Rails',
    mark: ']  ',
    pattern: pattern`^${TAGS} {1,4}$`,
    part: 'gap',
  },
  {
    name: 'a trace of Monolog, as in Laravel',
    mark: ']',
    pattern: /^\[(?:stacktrace\]$|previous exception\] )/,
    part: 'frame',
  },
  { name: 'the end of that trace', mark: '"}', pattern: /^"\}(?: |$)/, part: 'frame' },
  {
    name: 'a nested exception of Java, as in Spring',
    mark: '$',
    pattern: /^[a-z][\w.]{1,200}(?:Exception|Error)\$[\w$]{1,99}(?::|$)/,
    level: 'error',
    part: 'exception',
  },
]

interface AccessFormat {
  readonly name: string
  readonly status: readonly [key: string, inner?: string]
  /** One of these fields shows that the status is one of HTTP. */
  readonly beside: readonly string[]
}

/** Access logs in JSON or logfmt. They have no level, or info even for a 5xx. */
export const ACCESS_FORMATS: readonly AccessFormat[] = [
  {
    name: 'nginx and others',
    status: ['status'],
    beside: ['method', 'request', 'request_method', 'request_uri', 'uri', 'url', 'path'],
  },
  { name: 'Traefik', status: ['DownstreamStatus'], beside: ['DownstreamStatus'] },
  { name: 'pino-http and Fastify', status: ['res', 'statusCode'], beside: ['res'] },
]
