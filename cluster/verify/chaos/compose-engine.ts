// The cluster as containers of docker-compose.yml: killed, paused and cut off through the API of
// the Docker Engine.
//
// There are two ways. Either the engine makes a project of its own and removes it with its data, so
// a cluster that you started with `docker compose up` is not touched. Or this process runs in a
// container of the project. Then it repairs what it has broken, and only the published events stay.
//
// A node is cut off by removing it from the network of the peers. Its clients still reach it
// through another network. A single link cannot be cut here, and no bytes can be delayed.

import { execFile } from 'node:child_process'
import { hostname } from 'node:os'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { CommandError } from '../../commands/common/args.ts'
import {
  Engine,
  type FaultType,
  type LinkFault,
  MEMBER_FAULTS,
  type Order,
  urlsById,
} from '../../local/engine.ts'
import { LOOPBACK } from '../../local/ports.ts'
import { DockerApi } from './docker-api.ts'

/** Runs `docker compose` with these words, such as `up`. Rejects if the command fails. */
export type Compose = (...words: string[]) => Promise<void>

export interface ComposePorts {
  readonly docker: DockerApi
  /** The name of the project in the labels of its containers. */
  readonly project: string
  /**
   * Null if the containers belong to somebody else. Then chaos neither creates nor removes them.
   */
  readonly compose: Compose | null
  /** The URL of each node. The nodes have the names of their services, such as n1. */
  readonly urls: ReadonlyMap<string, string>
}

const OWN_PROJECT = 'sekali-chaos'
const NETWORK = 'peers'
/**
 * The ports of the nodes begin with these digits: n1 has 8101. A cluster that you start with
 * `docker compose up` has other ports, so both can run at the same time.
 */
const PORT_PREFIX = process.env.PORT_PREFIX ?? '810'
const OWN_URLS = new Map(
  ['1', '2', '3'].map((number) => [`n${number}`, `http://${LOOPBACK}:${PORT_PREFIX}${number}`]),
)
const OUTPUT_BYTES_MAX = 16 * 1024 * 1024
const REPOSITORY = path.join(path.dirname(fileURLToPath(import.meta.url)), '..', '..', '..')

export class ComposeEngine extends Engine {
  override readonly name = 'compose'
  override readonly lacking = new Map<FaultType, string>([
    ['one-way', 'a container can only be cut off in both directions'],
    ['slow-link', 'the links between containers cannot be made slower'],
    ['slow-disk', 'the disks of containers cannot be made slower'],
    ...MEMBER_FAULTS.map((fault) => [fault, 'the project has fixed containers'] as const),
  ])
  readonly #ports: ComposePorts
  readonly #containers = new Map<string, string>()
  readonly #cutOff = new Set<string>()
  /** How often docker had restarted each container when this engine last asked. */
  readonly #restarts = new Map<string, number>()
  readonly #crashes: string[] = []

  constructor(ports: ComposePorts) {
    super(ports.urls)
    this.#ports = ports
  }

  /**
   * `given`: the URLs of running nodes. Then this program must run in a container of their project.
   * Null: three new nodes.
   */
  static async open(given: readonly string[] | null): Promise<ComposeEngine> {
    const docker = await DockerApi.open()
    try {
      if (given === null) {
        const compose = composeOf(OWN_PROJECT, docker.host)
        await compose('version')
        return new ComposeEngine({ docker, project: OWN_PROJECT, compose, urls: OWN_URLS })
      }
      const project = await docker.projectOf(hostname())
      if (project === null) throw new CommandError('this is not a container of a compose project')
      return new ComposeEngine({ docker, project, compose: null, urls: await urlsById(given) })
    } catch (error) {
      await docker.close()
      throw error
    }
  }

  override async crashes(): Promise<readonly string[]> {
    for (const id of this.#containers.keys()) await this.#noteRestarts(id)
    return this.#crashes
  }

  override async startAll(): Promise<void> {
    const { compose, docker, project } = this.#ports
    await compose?.('up', '--build', '--detach', ...this.ids)
    const containers = await docker.containersOf(project)
    for (const id of this.ids) {
      const [container, second] = containers.filter(({ service }) => service === id)
      if (container === undefined || second !== undefined) {
        throw new CommandError(`${id} is not one container of the project ${project}`)
      }
      this.#containers.set(id, container.id)
      this.#restarts.set(id, await docker.restarts(container.id))
      this.countLife(id)
    }
  }

  protected override async carryOut(id: string, order: Order): Promise<void> {
    // When chaos starts the container again, docker counts its restarts from 0. So the present
    // count must be read before.
    if (order === 'kill' || order === 'stop') await this.#noteRestarts(id)
    if (order === 'start') {
      this.countLife(id)
      this.#restarts.set(id, 0)
    }
    await this.#ports.docker.order(this.#containers.get(id)!, order)
  }

  override async setLinks(id: string, { cut }: LinkFault): Promise<void> {
    if ((cut !== undefined) === this.#cutOff.has(id)) return
    const { docker, project } = this.#ports
    const network = `${project}_${NETWORK}`
    const container = this.#containers.get(id)!
    if (cut) {
      this.#cutOff.add(id)
      await docker.disconnect(network, container)
    } else {
      this.#cutOff.delete(id)
      // The other nodes know the container by this name. Compose sets the name only if it connects
      // the container itself.
      await docker.connect(network, container, `${id}-peer`)
    }
  }

  override async close(keepData: boolean): Promise<string | null> {
    const { compose, docker, project } = this.#ports
    try {
      if (compose === null) {
        // The run may have ended in the middle of a fault.
        for (const id of this.#containers.keys()) await this.mend(id)
        return null
      }
      if (this.#containers.size > 0 && keepData) {
        await compose('stop')
        return `the volumes of the compose project ${project} (docker compose -p ${project} logs)`
      }
      await compose('down', '--volumes')
      return null
    } finally {
      await docker.close()
    }
  }

  /** Docker restarts a container only if its node has ended by itself. */
  async #noteRestarts(id: string): Promise<void> {
    const count = await this.#ports.docker.restarts(this.#containers.get(id)!)
    const more = count - this.#restarts.get(id)!
    this.#restarts.set(id, count)
    if (more > 0) this.#crashes.push(`docker has restarted ${id} ${more} times`)
  }
}

/** `host`: the address of Docker. Without it, the command might use another Docker. */
function composeOf(project: string, host: string): Compose {
  const env = { PORT_PREFIX, ...process.env, DOCKER_HOST: host }
  const options = { cwd: REPOSITORY, env, maxBuffer: OUTPUT_BYTES_MAX }
  return async (...words) => {
    const parameters = ['compose', '--project-name', project, ...words]
    try {
      await promisify(execFile)('docker', parameters, options)
    } catch (error) {
      const { stderr, message } = error as { readonly stderr?: string; readonly message: string }
      const lastLine = (stderr?.trim() || message).split('\n').at(-1)
      throw new CommandError(`docker compose ${words.join(' ')}: ${lastLine}`)
    }
  }
}
