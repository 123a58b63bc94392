// The states of DATA_DIR that the survey starts a node on: its entries, and after a `+` the settings.
//
// `name=content` says what a folder holds:
//
//   (nothing)  the node's 30 events. The log is compacted, so it cannot rebuild the store.
//   whole      the same, with a log that goes back to its first entry
//   first      the same, as the first release wrote them
//   broken     the store without its file CURRENT
//   restored   what a restore of the backup writes, which has 20 events
//   unused     what a node leaves that has only waited to be founded
//   half       an unfinished folder
//   empty      an empty folder or file
//   unmounted  a link to a volume that is not mounted

export const EVENTS = 30
export const EVENTS_OF_BACKUP = 20

/** The node must ignore these. Each state also gets the hidden file `.notes`. */
export const FOREIGN =
  /^(\.?notes|old|lost\+found|state\.bak|log\.bak|state\.damaged\.\d+|state\.damaged\.superseded-1\.bak)$/

const USUAL = [
  '',
  'lost+found notes',
  'log state',
  'log=whole state=whole',
  'log state catching-up',
  'log state notes log.bak state.bak state.damaged.1 state.damaged.superseded-1.bak',
  'log state removed',
  'removed state.repairing=half .rescue-copy=half',
]

const LOSSES = [
  'log',
  'log=whole',
  'state',
  'log=empty state',
  'log=whole state=broken',
  'log=whole state=broken state.damaged state.damaged.superseded-1 state.damaged.1',
  'log=whole state.damaged state.discarded=half',
  'log state state.damaged state.damaged.superseded-1 state.damaged.superseded-2',
  'log state state.damaged.superseded-2',
  'state.damaged',
  'state.damaged.superseded-1',
  'state.damaged.superseded-2',
  'state.damaged.1 state.bak',
]

const REPAIRS = [
  'log state=broken',
  'log state=broken state.damaged state.damaged.20270104',
  'log state state.repairing=half',
  'log state state.repaired',
  'log state.damaged=broken state.repaired',
  'state.repaired',
]

const RESTORES = [
  '+ RESTORE_FROM',
  '+ RESTORE_FROM=missing',
  'lost+found catching-up .restore-failed + RESTORE_FROM',
  'notes + RESTORE_FROM',
  'old/log old/state + RESTORE_FROM',
  'notes + RESTORE_FROM=missing',
  'log state + RESTORE_FROM',
  'state + RESTORE_FROM',
  'state.damaged state.damaged.1 + RESTORE_FROM',
  'log state .restore-failed',
  'restoring=empty + RESTORE_FROM',
  'restoring state=half notes + RESTORE_FROM',
  'restoring state=half + RESTORE_FROM=missing',
  'restoring log=restored state=restored',
  'restoring log=restored state=restored + RESTORE_FROM',
  'restoring log=restored state=restored state.damaged',
  'restoring log state',
  'restoring log state + RESTORE_FROM',
  'restoring log=whole',
  'restoring state',
]

const RESCUES = [
  'log state .rescue-copy=half',
  '+ RESCUE',
  'log state catching-up .rescue-copy=half + RESCUE',
  'log state removed + RESCUE',
  'log state=broken + RESCUE',
  'state + RESCUE',
  'log state.damaged + RESCUE',
  'log state.damaged=broken state.repaired + RESCUE',
  'state.damaged.superseded-2 + RESCUE',
  'state.bak + RESCUE RESCUE_FROM=state.bak',
  'log=restored + RESCUE RESCUE_FROM',
  'log=first state=first + RESCUE',
]

const UPGRADES = [
  'log=first state=first notes',
  'log=first state=first first-release.new=half',
  'log=first state=first first-release.done/log first-release.done/state',
  'log state first-release/log=first first-release/state=first',
  'log=first state=first first-release/log=first first-release/state=first',
  'first-release/log=first first-release/state=first',
  'first-release/log=first first-release/state=first + RESTORE_FROM',
]

const LINKS = [
  'log=unmounted state=unmounted + RESTORE_FROM',
  'log=whole state=unmounted',
  'log state=unmounted',
  'log=unmounted state',
  'log=unmounted state + RESCUE',
  'log state state.bak=unmounted',
]

/** The stores that 5d0dbb0 can open, so that the record has a row for each. tests/released opens the later ones. */
const RELEASES = [
  '11620f0',
  '2edddd3',
  '36fe3db',
  '415e360',
  '6b9bb8f',
  '856617d',
  'ac6211e',
  'be81193',
  'f166053',
].map((release) => `log=${release} state=${release}`)

/** These are newer than the record. */
const FOUNDINGS = [
  'state.repairing=half',
  '.rescue-copy=half',
  'state.discarded=half',
  '.restore-failed',
  '.rescue-copy=half + RESTORE_FROM',
  'log=unused state=unused catching-up + RESTORE_FROM',
  'log=unused state catching-up + RESTORE_FROM',
  'log state=unused catching-up + RESTORE_FROM',
]

export const STATES = [
  ...[USUAL, LOSSES, REPAIRS, RESTORES, RESCUES, UPGRADES, LINKS, RELEASES],
  FOUNDINGS,
].flat()
