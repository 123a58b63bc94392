// Seeds that found something, with what they found. Plans are drawn anew when the swarm changes, so a kept seed is no
// longer the very run of its story; it stays because the neighbourhood of a bug is worth another look.

import type { Scenario } from './faults/faults.ts'
import { overridesOf } from './faults/swarm.ts'
import { runSeed, type SeedResult } from './run/run-seed.ts'

export interface KeptSeed {
  readonly seed: number
  /** 30 if absent. */
  readonly seconds?: number
  readonly scenario?: Scenario
  readonly changesMembers?: true
  readonly sleeps?: true
  readonly packs?: true
  /** The seed decides the whole plan. */
  readonly isAsDrawn?: true
  readonly story: string
}

export function runKept(kept: KeptSeed): Promise<SeedResult> {
  const {
    seed,
    seconds = 30,
    scenario,
    changesMembers = false,
    sleeps = false,
    packs = false,
  } = kept
  if (kept.isAsDrawn) return runSeed({ seed, seconds, overrides: {} })
  const overrides = scenario
    ? overridesOf(scenario)
    : { changesMembers, sleeps, packs, damagesKeys: false }
  return runSeed({ seed, seconds, overrides })
}

export const KEPT_SEEDS: readonly KeptSeed[] = [
  {
    seed: 1,
    seconds: 10,
    scenario: 'old-store',
    story: 'A store from before the checksums gets them.',
  },
  { seed: 5, seconds: 10, scenario: 'members', story: 'A new node loses its directory early.' },
  {
    seed: 2,
    seconds: 10,
    scenario: 'two-voters',
    story: 'One of two voters loses its disk, and the other has every entry.',
  },
  { seed: 12, seconds: 10, scenario: 'members', story: 'A removed node stands for election.' },
  {
    seed: 26,
    seconds: 10,
    scenario: 'slow-disk',
    story: 'Nobody takes over from an outpaced leader, which falls silent.',
  },
  {
    seed: 22,
    seconds: 15,
    scenario: 'stalled-disk',
    story:
      'A follower whose disk stalled in the write of a snapshot counted that as stored, and stayed ready.',
  },
  {
    seed: 402332,
    seconds: 10,
    changesMembers: true,
    story:
      'A founder became a suspect while all voters that it knew were replaced. It took their ' +
      'successors for another cluster, for ever.',
  },
  {
    seed: 6,
    seconds: 15,
    scenario: 'members',
    story: 'All founders are replaced, while leaders die with a change open.',
  },
  {
    seed: 21,
    seconds: 15,
    scenario: 'members',
    story: 'A change of voters is truncated, and a node votes before it has its promotion.',
  },
  {
    seed: 3,
    seconds: 15,
    scenario: 'members',
    story: 'A learner loses its directory, and a removed node stands for election.',
  },
  {
    seed: 16,
    seconds: 15,
    scenario: 'members',
    story: 'A promoted voter loses its directory, and a vote goes to an unknown node.',
  },
  {
    seed: 4,
    seconds: 15,
    scenario: 'members',
    story: 'Two voters become one.',
  },
  {
    seed: 5,
    seconds: 15,
    scenario: 'members',
    story: 'A node without a vote loses its directory.',
  },
  {
    seed: 1,
    seconds: 60,
    scenario: 'early-voucher',
    story:
      'A late heartbeat told what a lost store had acknowledged. A learner held that against the new ' +
      'store, which an Invite had just cleared.',
  },
  {
    seed: 5,
    scenario: 'slow-disk',
    story: 'The disk of a leader stalls while nobody can take over, which few seeds reach.',
  },
  {
    seed: 7,
    seconds: 60,
    scenario: 'forgetting',
    story: 'A snapshot that was broken off left the marks of ids that had come again, for ever.',
  },
  {
    seed: 62,
    seconds: 60,
    scenario: 'forgetting',
    story:
      'A power cut undid one step of a deletion and kept the next, so that some ids were never deleted.',
  },
  {
    seed: 323,
    seconds: 60,
    scenario: 'forgetting',
    story:
      'A node that met damage while it restored a snapshot ended, instead of asking for another.',
  },
  {
    seed: 720,
    scenario: 'forgetting',
    story: 'The same for damage in the part of a snapshot that had already arrived.',
  },
  {
    seed: 1514,
    scenario: 'forgetting',
    story: 'The same for damage that a read met while the log recorded the snapshot.',
  },
  {
    seed: 2059,
    scenario: 'forgetting',
    story:
      'A node took a snapshot before it had applied its log again. Ids from its earlier life stayed, although the ' +
      'snapshot had deleted their events, and it called a new CloudEvent a duplicate.',
  },
  {
    seed: 2161,
    seconds: 60,
    scenario: 'forgetting',
    story:
      'A snapshot began at a node that had deleted events, and went on at one that had not: the counts of their topics ' +
      'were too low.',
  },
  {
    seed: 3583,
    seconds: 60,
    scenario: 'forgetting',
    story: 'The scrubber never read the marks of ids that have come again.',
  },
  {
    seed: 4775,
    scenario: 'forgetting',
    story:
      'A leader met damage while it applied an entry, and its successor lost power. It must end, and mend itself later.',
  },
  {
    seed: 74,
    story:
      'A follower that could not hear still followed an older offer of a snapshot while the sender answered from a newer ' +
      'one; it took the surplus for damage and emptied a store whose entries were in force.',
  },
  {
    seed: 100,
    story:
      'A leader whose last link to a wiped node showed its old store vouched for that one again.',
  },
  {
    seed: 142,
    story:
      "A follower that still fetched the snapshot of a leader's earlier life was answered from its present offer: " +
      'replication sessions were counted from 1 in every term.',
  },
  {
    seed: 163,
    story: 'A node that had lost its store waited for ever for the chunks of a deposed leader.',
  },
  {
    seed: 337,
    story:
      'A directory set back to an id that was replaced since: nobody vouched for it, and it waited for ever.',
  },
  {
    seed: 349,
    story: 'A candidate whose disk hung won pre-vote after pre-vote and raised its term 28 times.',
  },
  {
    seed: 539,
    story:
      'The next offer of a snapshot began while the record of the verified one was on its way to a slow disk.',
  },
  {
    seed: 705,
    story:
      "A store redone from nothing took a checkpoint below the log's own, and the log refused it at every start.",
  },
  {
    seed: 1318,
    story:
      'A store redone from nothing, not yet durable, passed for one that holds the checkpoint after a power cut; ' +
      'duplicates were accepted a second time.',
  },
  {
    seed: 2085,
    story:
      'Beyond what is promised: a directory set back while the only peer that remembers its vote has a hanging disk.',
  },
  {
    seed: 2689,
    story: 'A directory set back to before its node was cleared stayed suspect for ever.',
  },
  {
    seed: 101906,
    story:
      'A disk lied about the write that overwrote a long tail: the old tail came back, long enough to hide the loss, and ' +
      'was applied up to the index that the store showed (redo.test.ts tells it in five entries).',
  },
  {
    seed: 1000283,
    story:
      'The world took a second directory away while what had cleared the first node still waited for a hanging disk: it ' +
      'must ask the disk, not the process.',
  },
  {
    seed: 1000980,
    story:
      'A voter whose disk hung granted pre-vote after pre-vote, and its only candidate raised the term 24 times for votes ' +
      'that could not leave.',
  },
  {
    seed: 1043188,
    story:
      'A chunk of a snapshot came damaged as an event that was yet to come; its true copy was then a duplicate, moved nothing ' +
      'on, and was asked for again for ever.',
  },
  {
    seed: 1047300,
    story:
      'The world damaged a record on a disk that had just been emptied: the damage showed when the log grew that far again, ' +
      'at a start while another node was suspect.',
  },
  {
    seed: 1043910,
    story:
      "A paused process woke and met a node's earlier life after its present one, which no link can bring about: it took a " +
      'wiped node for a member, and never vouched for it.',
  },
  {
    seed: 1048968,
    story:
      'A deposed leader lost the end of its log while the only voter that had seen its term was new: the vote on its disk ' +
      'had not been taken for evidence. The world now asks who could still tell before it sets a directory back.',
  },
  {
    seed: 209,
    story:
      'For a while it never elected: a power cut brought back the mark of a store that had been redone from nothing, although ' +
      'a checkpoint had been taken since; the store was emptied once more while another node was suspect.',
  },
  {
    seed: 1041119,
    story:
      'The disk hung while a start wrote a renewed store id: nobody counted the ticks, and the node was starting for ever.',
  },
  {
    seed: 2004478,
    story:
      'A node that was told to stop just before the faults ended still ran when all had converged, and was gone when it was read ' +
      'back: the harness took it for one that stays.',
  },
  {
    seed: 2012387,
    story:
      'A node lost its directory twice; one that had met only the store in between, and could not hear it since, was elected and ' +
      'vouched for that one: the node had lost nothing since, and became suspect while a third was down.',
  },
  {
    seed: 2019682,
    story:
      'A directory set back to before its node was cleared held the entry that did: it cleared itself by that, was told of its loss ' +
      'only then, and the checker, and the world, had taken the loss for over.',
  },
  {
    seed: 3007631,
    story:
      'Damaged snapshots had cost two of five nodes their stores, and one of the two had the newest log of the three that were ' +
      'healed: it could not lead, and refused the third. The world now counts such a store as lost, as if a fault had taken it.',
  },
  {
    seed: 3009124,
    story:
      'A candidate slept while its votes arrived, and woke as leader of its term when the next one had committed an older entry ' +
      'that it lacked: leader completeness asks for what was committed in earlier terms only, which the checker had not told apart.',
  },
  {
    seed: 803066,
    seconds: 15,
    scenario: 'queue',
    story:
      'A follower that had lost its store began to install an older offer that had come late. The leader sent chunks of its newer ' +
      'one: nothing was missing there, and nothing was complete here, so the two asked and answered for ever.',
  },
  {
    seed: 700359,
    seconds: 20,
    scenario: 'images',
    story:
      'A node restored a snapshot, and then took a checkpoint at the same index. So it wrote an image again that its log had ' +
      'promised, and the records of the snapshot were gone after the next power cut.',
  },
  {
    seed: 711398,
    seconds: 20,
    scenario: 'images',
    story:
      'A node that readers used got a damaged snapshot, and emptied its store before its process ended. In between, its counters ' +
      'went back to 0.',
  },
  {
    seed: 850015,
    story:
      'Disks filled up and were healed while a node was paused. When it went on, the world told it both in the wrong order, so it ' +
      'took its disk for full for ever. A real node measures again and again.',
  },
  {
    seed: 2002489,
    seconds: 15,
    story:
      'A follower deleted entries from its log before its core knew that they were applied. So the core counted their bytes as ' +
      'waiting for ever, and took no new entries.',
  },
  {
    seed: 139,
    seconds: 15,
    scenario: 'returning-leader',
    story: 'The same bug as in seed 2002489, after a snapshot.',
  },
  {
    seed: 5001576,
    story:
      'A node got a snapshot and was elected before the snapshot was in force. So it offered an empty snapshot to the third node, ' +
      'which refused it again and again.',
  },
  {
    seed: 95,
    seconds: 60,
    story:
      'A node stood for election when it found damage in its store. It went on, although a node without its state must not lead.',
  },
  {
    seed: 39,
    seconds: 15,
    scenario: 'crash-voters',
    story: 'A node dies while it overwrites the end of its log.',
  },
  {
    seed: 8200173,
    seconds: 60,
    changesMembers: true,
    story:
      'A node came back empty to a cluster whose single founder had been removed, and was killed during its snapshot. It took ' +
      'that founder for itself, and refused to start as the last copy.',
  },
  {
    seed: 25,
    seconds: 10,
    scenario: 'lost-keys',
    story:
      'A leader had lost the events on both sides of the place that a follower asked for. It sent an empty chunk, and the intact follower gave up its store.',
  },
  {
    seed: 104,
    scenario: 'lost-keys',
    story:
      'A chunk had a pack from after a deletion and a group from before it, so the copy counted too few events of a topic.',
  },
  {
    seed: 6,
    seconds: 20,
    scenario: 'resumed-snapshot',
    story: 'A snapshot resumes after power cuts at both of its ends.',
  },
  {
    seed: 2,
    seconds: 60,
    scenario: 'retired-store',
    story:
      'A node came back with a copy of a store that had been replaced. The leader counted it, because that store had once voted for it.',
  },
  { seed: 1, story: 'A disk refuses a write of the log.' },
  {
    seed: 152788130,
    seconds: 60,
    isAsDrawn: true,
    story:
      'Eight snapshots in a row arrived damaged, so the pause before the next one outlasted the bound for a healed cluster.',
  },
  {
    seed: 198375799,
    seconds: 60,
    isAsDrawn: true,
    story:
      'A node abandoned a damaged snapshot, and kept its mark that an older topic has deferred events.',
  },
  {
    seed: 198377223,
    seconds: 60,
    isAsDrawn: true,
    story:
      'A pre-candidate took a snapshot that removed it from the voters, and went on with its election.',
  },
  {
    seed: 98549442,
    seconds: 60,
    isAsDrawn: true,
    story:
      'A single founder had rejoined with an empty log. Beside a store that was ahead, it took itself for the last copy, and refused to start.',
  },
  {
    seed: 109547707,
    seconds: 6,
    isAsDrawn: true,
    story:
      'A fault of the simulator: an empty node with another SHARD got its old directory back, which made it a member again.',
  },
]
