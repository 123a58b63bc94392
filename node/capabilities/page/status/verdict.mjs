// Writes the headline of the page: one sentence that says how the cluster is. It never says more
// than the page knows. For example, it says that all nodes have the same data only if their data
// were compared.

import { coarseSpan, copied, list, span, whole } from '../common/format.mjs'
import { leaderlessMs, periodsOf } from './periods.mjs'

/**
 * @typedef {import('../../../../client/contract/api/overview.ts').Overview} Overview
 * @typedef {import('../../../../client/contract/api/overview.ts').OverviewNode} OverviewNode
 *
 * @typedef {object} Situation what the page knows
 * @property {Overview | null} overview the last answer of the node; null if there was none
 * @property {number} elapsedMs time since the last answer, or since the page was opened
 * @property {number} askingMs for how much of this time the page has asked without an answer
 * @property {boolean} paused true if the user has paused the page
 * @property {boolean} [isRefused] true if the node has refused the last request, and so is running
 *
 * @typedef {object} Verdict
 * @property {'good' | 'warn' | 'bad' | 'unknown'} tone
 * @property {string} headline
 * @property {string} detail
 * @property {string} spoken for screen readers; it has no numbers that change all the time
 */

/** An answer that is older than this says nothing about the present state of the cluster. */
export const LIVE_MS = 2_000

const NO_SPARE = 'If one more node fails, they must wait.'

/**
 * @param {Situation} situation
 * @returns {Verdict}
 */
export function judge({ overview, elapsedMs, askingMs, paused, isRefused }) {
  const past = elapsedMs > LIVE_MS
  if (isRefused && !paused && (past || overview === null)) return refused(overview, elapsedMs)
  if (overview === null) return unanswered(askingMs)
  if (past && (paused || askingMs <= LIVE_MS)) return judgedBefore(overview, elapsedMs, paused)
  if (past) return lost(overview, elapsedMs)
  if (overview.leader_id === null) return leaderless(overview, elapsedMs)
  return led(overview, overview.leader_id, elapsedMs)
}

/**
 * The line below the cards of the members.
 * @param {Pick<Overview, 'waiting'>} overview
 */
export function waitingText({ waiting = [] }) {
  if (waiting.length === 0) return ''
  const names = `${list(waiting)} ${waiting.length === 1 ? 'is' : 'are'}`
  return `${names} connected and waiting to be added: sekali members add ${waiting[0]}`
}

/**
 * @param {Overview | null} overview
 * @param {number} elapsedMs
 */
function refused(overview, elapsedMs) {
  const headline = `${overview?.node_id ?? 'This node'} refuses the requests of this page`
  const detail = overview === null ? '' : `The data below are from ${coarseSpan(elapsedMs)} ago.`
  return say('unknown', `${headline}.`, detail, headline)
}

/** @param {number} askingMs */
function unanswered(askingMs) {
  if (askingMs <= LIVE_MS) {
    return say('unknown', 'Asking this node …', '', '')
  }
  const headline = 'This node does not answer'
  return say('bad', `${headline}.`, `No answer for ${coarseSpan(askingMs)}.`, headline)
}

/**
 * The page has asked nothing for some time, for example because it was hidden. So the node is not
 * to blame for the missing answers.
 * @param {Overview} overview
 * @param {number} elapsedMs
 * @param {boolean} paused
 */
function judgedBefore(overview, elapsedMs, paused) {
  const { headline, spoken } = judge({ overview, elapsedMs: 0, askingMs: 0, paused: false })
  const why = paused ? 'Paused' : 'Asking again'
  const detail = `${why}: all of this is from ${coarseSpan(elapsedMs)} ago.`
  return say('unknown', headline, detail, paused ? 'Paused' : spoken)
}

/**
 * @param {Overview} overview
 * @param {number} elapsedMs
 */
function lost(overview, elapsedMs) {
  const headline = `${overview.node_id} does not answer`
  const detail = `Its last answer came ${coarseSpan(elapsedMs)} ago. The data below are from that time. Another node may know more.`
  return say('bad', `${headline}.`, detail, headline)
}

/**
 * @param {Overview} overview
 * @param {number} elapsedMs
 */
function leaderless(overview, elapsedMs) {
  const { node_id, nodes, leadership } = overview
  const forMs = leaderlessMs(periodsOf(leadership, elapsedMs, true)) ?? 0
  const voters = votersOf(overview)
  const needed = majorityOf(voters)
  const heard = voters.filter(isHeard).length
  const others = voters.filter(({ self }) => !self)
  const kind = voters.length === nodes.length ? 'nodes' : 'voters'
  const answers = `It gets answers from ${others.filter(isHeard).length} of ${others.length} other ${kind}`
  const why =
    heard < needed
      ? `${answers}. An election needs ${needed} of all ${voters.length} ${kind}.`
      : `${answers}, which is enough for an election.`
  const silent = silentPhrase(node_id, nodes, elapsedMs)
  const detail = `${node_id} has known no leader for ${span(forMs)}. ${why}${silent}`
  const spoken = heard < needed ? 'No leader and no majority: new events must wait' : 'No leader'
  return say('bad', 'No leader: new events must wait.', detail, spoken)
}

/**
 * @param {Overview} overview
 * @param {string} leader
 * @param {number} elapsedMs
 */
function led(overview, leader, elapsedMs) {
  const { nodes, node_id, term } = overview
  const leads = `${leader} is the leader in term ${term}`
  const differing = nodes.filter(({ digest_check: check }) => check?.verdict === 'differs')
  if (differing.length > 0) {
    const names = list([...differing.map((node) => node.node_id), node_id])
    const index = differing[0]?.digest_check?.index ?? 0
    const headline = `${names} have different data`
    const detail = `${leads}. After log entry ${whole(index)}, the checksums of their data differ. So the data of at least one node are damaged.`
    return say('bad', `${headline}.`, detail, headline)
  }
  const silent = nodes.filter((node) => !isHeard(node))
  if (silent.length > 0) {
    const names = list(silent.map((node) => node.node_id))
    const voters = votersOf(overview)
    const spare = overview.may_fail ?? voters.filter(isHeard).length - majorityOf(voters)
    const isSound = (/** @type {OverviewNode} */ node) => isHeard(node) && isHealthy(node)
    const onlyJust = voters.every(isSound) ? ' All voters answer.' : spare > 0 ? '' : ` ${NO_SPARE}`
    const detail = `New events are still stored.${onlyJust}${silentPhrase(node_id, nodes, elapsedMs)}`
    const headline = `${leads}; ${names} ${silent.length === 1 ? 'does' : 'do'} not answer`
    return say('warn', `${headline}.`, detail, headline)
  }
  const notReady = nodes.flatMap((node) => whyNotReady(node) ?? [])
  if (notReady.length > 0) {
    const headline = `${leads}; ${notReady.join(', ')}`
    const isAtRisk = overview.may_fail === 0 && !votersOf(overview).every(isHealthy)
    const risk = isAtRisk ? ` New events are still stored. ${NO_SPARE}` : ''
    return say('warn', `${headline}.`, `${agreement(overview)}${risk}`, headline)
  }
  const unsafe = nodes.filter(({ report }) => report?.fsync === false)
  if (unsafe.length > 0) {
    const names = list(unsafe.map((node) => node.node_id))
    const detail = `FSYNC=off on ${names}: a power cut can delete events that were already confirmed. ${agreement(overview)}`
    return say('warn', `${leads}.`, detail, `${leads}; FSYNC is off`)
  }
  return say('good', `${leads}.`, agreement(overview), leads)
}

/** @param {OverviewNode} node */
function whyNotReady({ node_id, report, membership, health, unreachable_from }) {
  if (health === 'unreachable') return `${unreachable_from} cannot reach ${node_id}`
  if (membership === 'leaving') return `${node_id} is leaving`
  if (report === null) return `${node_id} sends no reports`
  if (report.copy) return `${node_id} ${copied(report.copy)}`
  if (report.rebuilding) return `${node_id} is loading its data again`
  if (membership === 'learner') return report.ready ? null : `${node_id} is catching up`
  if (report.standing === 'suspect') return `${node_id} has lost data and may not vote yet`
  if (report.standing === 'forming') return `${node_id} is new and may not vote yet`
  if (health === 'stopping') return `${node_id} is stopping`
  return isHealthy({ health }) ? null : `${node_id} does not keep up with the leader`
}

/** @param {Overview} overview */
function agreement({ nodes }) {
  const own = nodes.find(({ self }) => self)
  const events = own?.report?.last_position ?? 0
  const accepted = `${whole(events)} ${events === 1 ? 'event' : 'events'} accepted so far`
  const others = nodes.filter(({ self }) => !self)
  const uncompared = others.filter(({ digest_check: check }) => check === null)
  if (others.length === 0) return `${accepted}.`
  if (uncompared.length > 0) {
    const names = list(uncompared.map(({ node_id }) => node_id))
    return `${accepted}; not yet compared with ${names}.`
  }
  return `${accepted}, the same on all ${nodes.length} nodes: the digests are equal.`
}

/**
 * @param {string} own the node that shows this page
 * @param {readonly OverviewNode[]} nodes
 * @param {number} elapsedMs
 */
function silentPhrase(own, nodes, elapsedMs) {
  const silent = nodes.filter((node) => !isHeard(node))
  const sentences = silent.map(({ node_id, age_ms: age }) =>
    age === null
      ? ` ${node_id} has not answered since ${own} was started.`
      : ` ${node_id} last answered ${coarseSpan(age + elapsedMs)} ago.`,
  )
  return sentences.join('')
}

/**
 * A node that is connected is running, even if no report has come from it yet.
 * @param {OverviewNode} node
 */
const isHeard = ({ fresh, linked, report }) => fresh || (linked && report === null)

/** @param {Pick<OverviewNode, 'health'>} node */
const isHealthy = ({ health = 'healthy' }) => health === 'healthy'

/** @param {Overview} overview */
const votersOf = ({ nodes, voters }) =>
  nodes.filter(({ node_id }) => voters?.includes(node_id) ?? true)

/** @param {readonly OverviewNode[]} nodes */
const majorityOf = (nodes) => Math.floor(nodes.length / 2) + 1

/**
 * @param {Verdict['tone']} tone
 * @param {string} headline
 * @param {string} detail
 * @param {string} spoken
 * @returns {Verdict}
 */
const say = (tone, headline, detail, spoken) => ({ tone, headline, detail, spoken })
