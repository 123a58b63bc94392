// The few commands for containers that chaos needs. They use the HTTP API of Docker. So they also
// work in a container that has the socket of Docker, but not the program `docker`.
//
// Each command is one request, and is not repeated after an error.
// https://docs.docker.com/reference/api/engine/

import { Pool } from 'undici'
import { z } from 'zod'
import { failureText } from '../../../client/sdk/platform/transport.ts'
import { CommandError } from '../../commands/common/args.ts'
import type { Order } from '../../local/engine.ts'

/** A container of a compose project. */
export interface ServiceContainer {
  readonly id: string
  /** The name of the service, from compose's label. */
  readonly service: string
}

const SOCKET = '/var/run/docker.sock'
const UNIX = 'unix://'
/** Longer than the 20 s that a node may take to stop. */
const ANSWER_MS_MAX = 60_000
const CONNECTIONS = 4
const PROJECT_LABEL = 'com.docker.compose.project'
const SERVICE_LABEL = 'com.docker.compose.service'
const ONE_OFF_LABEL = 'com.docker.compose.oneoff'

const labelsSchema = z.record(z.string(), z.string())
const containersSchema = z.array(z.object({ Id: z.string(), Labels: labelsSchema }))
const containerSchema = z.object({
  Id: z.string(),
  RestartCount: z.number(),
  Config: z.object({ Labels: labelsSchema.nullable() }),
})
const complaintSchema = z.object({ message: z.string() })

export class DockerApi {
  /** The address of the engine, in the form of DOCKER_HOST. */
  readonly host: string
  readonly #pool: Pool
  #version = ''

  private constructor(socketPath: string) {
    this.host = UNIX + socketPath
    this.#pool = new Pool('http://docker', { socketPath, connections: CONNECTIONS })
  }

  /** `host`: DOCKER_HOST. Rejects with CommandError if no engine answers. */
  static async open(host: string = process.env.DOCKER_HOST ?? ''): Promise<DockerApi> {
    if (host !== '' && !host.startsWith(UNIX)) {
      throw new CommandError(`DOCKER_HOST is ${host}: only ${UNIX}… is supported`)
    }
    const api = new DockerApi(host === '' ? SOCKET : host.slice(UNIX.length))
    try {
      await api.#agreeOnVersion()
      return api
    } catch (error) {
      await api.close()
      throw new CommandError(
        `no Docker Engine answers at ${api.host}: ${failureText(error)} (DOCKER_HOST says where)`,
      )
    }
  }

  /**
   * All containers of this project, also stopped ones. Those of `compose run` do not belong to it.
   */
  async containersOf(project: string): Promise<ServiceContainer[]> {
    const label = [`${PROJECT_LABEL}=${project}`, `${ONE_OFF_LABEL}=False`]
    const filters = encodeURIComponent(JSON.stringify({ label }))
    const { body } = await this.#request('GET', `/containers/json?all=true&filters=${filters}`)
    return containersSchema.parse(body).map(({ Id: id, Labels }) => {
      return { id, service: Labels[SERVICE_LABEL] ?? '' }
    })
  }

  /** The compose project of the container with this host name. Null if there is none. */
  async projectOf(hostName: string): Promise<string | null> {
    const { status, body } = await this.#request('GET', containerPath(hostName, 'json'), [404])
    if (status === 404) return null
    const { Id: id, Config } = containerSchema.parse(body)
    // The host name of a container is the beginning of its id. But docker also finds containers by
    // their names, so this checks the id.
    return id.startsWith(hostName) ? (Config.Labels?.[PROJECT_LABEL] ?? null) : null
  }

  /** How often Docker has restarted the container by itself since somebody has started it. */
  async restarts(container: string): Promise<number> {
    const { body } = await this.#request('GET', containerPath(container, 'json'))
    return containerSchema.parse(body).RestartCount
  }

  async order(container: string, order: Order): Promise<void> {
    // These statuses mean that the container is already in the wanted state.
    const done = order === 'kill' ? [409] : [304]
    await this.#request('POST', containerPath(container, order), done)
  }

  async disconnect(network: string, container: string): Promise<void> {
    await this.#request('POST', networkPath(network, 'disconnect'), [], { Container: container })
  }

  /** `alias`: the name by which others on this network find it. */
  async connect(network: string, container: string, alias: string): Promise<void> {
    const body = { Container: container, EndpointConfig: { Aliases: [alias] } }
    await this.#request('POST', networkPath(network, 'connect'), [], body)
  }

  close(): Promise<void> {
    return this.#pool.destroy()
  }

  /** Uses the newest API version of the engine. Requests without a version are deprecated. */
  async #agreeOnVersion(): Promise<void> {
    const { headers, body } = await this.#pool.request({
      method: 'GET',
      path: '/_ping',
      signal: AbortSignal.timeout(ANSWER_MS_MAX),
    })
    await body.dump()
    const version = headers['api-version']
    if (typeof version !== 'string') throw new Error('the answer is not from a Docker Engine')
    this.#version = version
  }

  /** `also`: these statuses are not an error, like 2xx. */
  async #request(
    method: 'GET' | 'POST',
    path: string,
    also: readonly number[] = [],
    content: object | null = null,
  ): Promise<{ status: number; body: unknown }> {
    const answer = await this.#pool
      .request({
        method,
        path: `/v${this.#version}${path}`,
        headers: content === null ? {} : { 'content-type': 'application/json' },
        body: content === null ? null : JSON.stringify(content),
        signal: AbortSignal.timeout(ANSWER_MS_MAX),
      })
      .catch((error: unknown) => {
        throw new CommandError(`docker, ${method} ${path}: ${failureText(error)}`)
      })
    const status = answer.statusCode
    const text = await answer.body.text()
    const body: unknown = text.startsWith('{') || text.startsWith('[') ? JSON.parse(text) : text
    if ((status >= 200 && status < 300) || also.includes(status)) return { status, body }
    const complaint = complaintSchema.safeParse(body).data?.message ?? `status ${status}`
    throw new CommandError(`docker, ${method} ${path}: ${complaint}`)
  }
}

function containerPath(container: string, what: Order | 'json'): string {
  return `/containers/${encodeURIComponent(container)}/${what}`
}

function networkPath(network: string, what: 'connect' | 'disconnect'): string {
  return `/networks/${encodeURIComponent(network)}/${what}`
}
