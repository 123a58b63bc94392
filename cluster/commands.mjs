// All commands as data: what each does, and its options. The help text and the parser (args.ts) are
// made from it.
//
// This is plain JavaScript without imports. So `--help` works with any Node.js, before anything is
// installed.
//
// An option with a value is ['VALUE', 'help']. An option without a value is only its help text.
// With 'many' as its third item, an option may be repeated, and its value is a list.
// `refused` has options that users may expect, each with what to do instead.
//
// `operand` names the option whose value can be written alone, or several options in their order:
// `sekali tail orders` means `sekali tail --topic orders`. One with 'many' takes all remaining values.

/** All commands that use a cluster have these options; see nodes.ts. */
const NODES = /** @type {const} */ ([
  'URL,…',
  'URLs of the nodes (SEKALI_NODES, or the cluster that `start` runs here)',
])

/** For commands whose job can concern several shards; see shards.ts. */
const SHARD = /** @type {const} */ (['N', 'only this shard (all shards that the command concerns)'])

const CHANGE_ORDER = 'allow --order to differ from that of the existing group'
const ALLOW_OVERLAP = 'create the group although one of this name has an overlapping topic'
const FAIR = 'make the group fair: a free slot goes to the source with the fewest running messages'

/** Of `search`, `count` and `tail`; see filters.ts. */
const FILTERS = /** @type {const} */ ({
  topic: ['TOPIC', "a topic, or a pattern such as 'orders.**' (all)"],
  contains: ['TEXT', 'the payload has this text, in upper or lower case; may be repeated', 'many'],
  where: ['PATH:VALUE', 'a field has this value: http.status:500; may be repeated', 'many'],
  query: ['QUERY', "such as 'level:>=warn -path:/health* (timeout OR ms:>=500)'"],
  pattern: ['FIELD:PATTERN', "a pattern that `count --mask` has shown: 'path:/orders/<*>'"],
  source: ['NAME', 'only events of this source'],
  since: ['TIME', 'only events whose timestamp is at this time or later'],
  until: ['TIME', 'only events whose timestamp is before this time'],
})
const TIMES =
  'TIME is an age (30s, 15m, 2h, 7d), a local time (2026-03-04, "2026-03-04 10:00"), or 2026-03-04T10:00:00Z.'

export const COMMANDS = /** @type {const} */ ({
  start: {
    summary: 'runs a cluster on this machine, and restarts nodes that die. Ctrl-C stops it',
    options: {
      'base-port': [
        'PORT',
        'client port of n1 (8001); n2 has the next one, peers use ports 1000 above',
      ],
      data: ['DIR', 'where data and logs are kept (./data)'],
      fresh: 'first delete the data of an earlier start',
      nodes: ['N', 'how many nodes, 1 to 9 (as many as before, or 3); a higher number adds nodes'],
      shards: ['N', 'how many clusters share the topics (1), 1 to 9; their ports are 10 apart'],
      'node-env': ['NAME=VALUE,…', 'more environment variables for every node, such as FSYNC=off'],
    },
  },
  init: {
    summary: 'prepares a production cluster: its secrets, and a folder for each machine',
    operand: 'dir',
    options: {
      dir: ['DIR', 'the folder of the cluster; keep it'],
      hosts: ['HOST,…', 'the names or addresses of the machines of a new cluster'],
      names: ['NAME,…', "with --hosts: more names for all certificates, such as a balancer's"],
      add: ['HOST,…', 'write a folder for a further machine'],
      remove: ['ID,…', 'take a machine such as n3 out of all lists; with --add, replace it'],
      restore: [
        'BACKUP',
        'print the commands that restore this folder of backups, on --hosts if given',
      ],
      renew: 'issue new certificates for all machines, valid for a year',
    },
    notes:
      'HOST:PORT chooses the port for clients (8001); the nodes reach each other 1000 above it.\n' +
      'It contacts no machine, and prints the commands that remain.',
  },
  node: {
    summary: 'runs one node with the settings of the environment, for a server',
    options: { 'print-config': 'show the effective settings, without secrets, and exit' },
    notes:
      'NODE_ID=n1 PEERS=n1=http://127.0.0.1:9001 sekali node   is a cluster of one node. docs/reference/settings.md has all settings.',
  },
  kill: {
    summary: 'kills a node of the cluster that `start` runs, as a power cut would',
    operand: 'node',
    options: {
      node: ['NODE', '`leader`, or a node such as n2'],
      for: ['SECONDS', 'restart it after this time (5)'],
      data: ['DIR', 'where that cluster keeps its data (./data)'],
    },
  },
  restart: {
    summary: 'restarts a node of the cluster that `start` runs; no publish fails',
    operand: 'node',
    options: {
      node: ['NODE', '`leader`, or a node such as n2; one that was killed is started at once'],
      data: ['DIR', 'where that cluster keeps its data (./data)'],
    },
  },
  publish: {
    summary:
      'publishes events: made-up ones, or those of one file or pipe with lines, NDJSON or CSV',
    operand: 'file',
    options: {
      file: ['FILE|-', 'with --csv: a table', 'many'],
      events: ['N', 'how many made-up events (1000)'],
      duplicate: ['SHARE', 'share of repeats among them, 0 to 1 (0.2; or DUP_RATE)'],
      topics: ['N|A,B,…', 'how many topics, or their names (8; or TOPIC)'],
      sources: ['N', 'how many sources (50)'],
      seed: ['N', 'the same seed gives the same events (random)'],
      lines: ['FILE|-', 'publish one event per line, whatever the lines look like', 'many'],
      parse: 'with --lines: take time, level and fields from each line, and join stack traces',
      zone: [
        'ZONE',
        "with --parse: time zone for timestamps that have none, such as UTC or Asia/Jakarta (this machine's)",
      ],
      'time-format': [
        'FORMAT',
        "with --parse: the format of the times, such as '%d/%m/%Y %H:%M:%S'",
      ],
      'dry-run': 'with --parse: show the first records, and publish nothing',
      complete: 'with --lines FILE: publish the last line, too, if it has no newline',
      emptied:
        'with --lines FILE: store the lines again, because the file was emptied and refilled with identical lines',
      topic: [
        'NAME',
        'with --csv: topic of the rows; with --lines: of the lines (logs, or logs.CONTAINER for a pod; or TOPIC)',
      ],
      source: ['NAME', 'with --lines or --csv: source of the events (none)'],
      'file-id': [
        'NAME',
        'with --lines: identifies the file in the ids of its lines (its inode number)',
      ],
      ndjson: ['FILE|-', 'publish events, one JSON object per line'],
      csv: 'FILE is a table with a header: publish one event per row; needs --topic and --id-column',
      'id-column': ['NAME', 'with --csv: the column that has the id of each event'],
      dialect: [
        'NAME',
        'with --csv: spreadsheet (quotes), database (the backslashes of PostgreSQL and MySQL), mysql-enclosed (both) or plain (neither)',
      ],
      nodes: NODES,
      rate: ['N', 'events per second (as many as possible; or RATE_PER_SEC)'],
      deadline: ['SECONDS', 'how long to retry an event before giving up (30)'],
      ledger: ['FILE', 'record each publish and its response, for `sekali check`'],
    },
    refused: {
      follow:
        'stop any `publish --follow`, and give its paths to `sekali ship`, which continues where that has stopped',
      url: 'use --nodes',
      batch: 'leave it out, because the client chooses the size of requests',
      concurrency: 'leave it out, because the client chooses the number of requests',
    },
    notes: 'For several logs, folders and globs, and to follow them, use `sekali ship`.',
  },
  ship: {
    summary: 'follows log files, and stores each record once with its time, level and fields',
    operand: 'path',
    options: {
      path: ['FILE', 'a file, a folder or a quoted glob; may be repeated', 'many'],
      exclude: [
        'GLOB',
        "leave out these files or folders, such as 'audit' or '*.bak'; may be repeated",
        'many',
      ],
      topic: ['NAME', 'topic of the lines (logs, or logs.CONTAINER for a pod; or TOPIC)'],
      source: ['NAME', 'source of the lines (none)'],
      zone: [
        'ZONE',
        "time zone for timestamps that have none, such as UTC or Asia/Jakarta (this machine's)",
      ],
      'time-format': ['FORMAT', "the format of the times, such as '%d/%m/%Y %H:%M:%S'"],
      'dry-run': 'show the first records, and publish nothing',
      list: 'show what it would do with each file, and publish nothing',
      once: 'add all lines that the cluster lacks, and exit instead of waiting for more',
      complete: 'with --once: publish the last line, too, if it has no newline',
      emptied:
        'store the lines again, because the file was emptied and refilled with identical lines',
      'file-id': ['NAME', 'identifies a single file in the ids of its lines (its inode number)'],
      nodes: NODES,
      rate: ['N', 'events per second (as many as possible; or RATE_PER_SEC)'],
      deadline: ['SECONDS', 'how long to retry an event before giving up (a day; with --once, 30)'],
    },
    refused: {
      lines: 'name the files without an option',
      parse: 'leave it out, because lines are always parsed',
      follow: 'leave it out, because files are followed unless you give --once',
    },
    notes: 'If the nodes require tokens, it needs the rights publish and read.',
  },
  tail: {
    summary: 'shows new events, one line each, until Ctrl-C',
    operand: 'topic',
    options: {
      ...FILTERS,
      after: [
        'POSITION',
        'begin after this position, or after one for each shard: 0:71,1:9 (only new events)',
      ],
      'from-start': 'begin with the first event',
      count: ['N', 'end after this many events'],
      existing: 'end after the events that are stored now (begins with the first one)',
      local: 'with --existing: read the data of one node, even without a leader, as in a rescue',
      nodes: NODES,
      shard: SHARD,
      json: 'whole events, one JSON object per line',
    },
    notes: `${TIMES}\nWith --since, it begins with stored events. --until needs --existing.`,
  },
  search: {
    summary: 'finds stored events by text, field and time, newest first',
    operand: 'contains',
    options: {
      ...FILTERS,
      sort: ['time|position', 'by timestamp, or in the order in which they were stored (position)'],
      context: ['N', 'or -C N: also N events of the same topic and host before and after each'],
      limit: ['N|all', 'end after this many events (100)'],
      nodes: NODES,
      shard: SHARD,
      json: 'whole events, one JSON object per line',
    },
    notes: `${TIMES}\nAn event must match all filters. Exits like grep: 0 if it found an event, 1 if none, 2 if it failed.`,
  },
  count: {
    summary: 'counts stored events by field, pattern and time, with percentiles',
    operand: 'contains',
    options: {
      ...FILTERS,
      by: ['FIELD', 'one row for each value of this field, or of `message`'],
      of: ['FIELD', 'also the sum, extremes and percentiles of this numeric field'],
      mask: 'mask numbers and ids in the values of --by (message); with --since, mark new patterns',
      step: ['DURATION', 'with --since: one row for each interval, such as 5m or 1h'],
      nodes: NODES,
      shard: SHARD,
      json: 'one JSON object for each group',
    },
    notes: `${TIMES}\nA pattern is new if it does not occur in the equally long period before --since.`,
  },
  work: {
    summary: 'runs a command for each event that no worker of its group has finished',
    operand: 'topic',
    options: {
      topic: ['TOPIC', "a topic, or a pattern such as 'orders.**'"],
      exec: ['COMMAND', 'gets the message as JSON on standard input; exit code 0 means done'],
      group: ['NAME', 'workers of one group share the messages (default)'],
      since: ['TIME', 'a new group begins at this age or time: 15m, 2026-03-04 (the first event)'],
      order: [
        'ORDER',
        'topic or source: handle messages of the same topic or source in order (none)',
      ],
      'change-order': CHANGE_ORDER,
      'allow-overlap': ALLOW_OVERLAP,
      fair: FAIR,
      concurrency: ['N', 'how many commands run at the same time (1)'],
      timeout: [
        'SECONDS',
        'the lease: if this worker dies, its messages are redelivered after this time (30)',
      ],
      'max-seconds': [
        'SECONDS',
        'a command that takes longer is stopped, and has failed (no limit)',
      ],
      grace: [
        'SECONDS',
        'after SIGTERM, wait this long, then stop running commands without counting a failure (no limit)',
      ],
      count: ['N', 'end after this many messages'],
      nodes: NODES,
      shard: SHARD,
    },
  },
  push: {
    summary: 'delivers events to an HTTP endpoint as signed webhooks, with retries',
    operand: 'topic',
    options: {
      topic: ['TOPIC', "a topic, or a pattern such as 'orders.**'"],
      url: ['URL', 'gets a POST for each event; 2xx within 15 s means done'],
      'secret-file': [
        'FILE',
        'holds the secret, whsec_…; during a rotation, both secrets on separate lines',
        'many',
      ],
      raw: 'send the payload alone, not {type, timestamp, data}',
      header: [
        "'NAME: VALUE'|@FILE",
        'one more header, or a file of them; may be repeated',
        'many',
      ],
      group: [
        'NAME',
        'required; pushers of one group share the messages, so each endpoint needs its own',
      ],
      'from-now': 'a new group begins with the next event, not with the oldest',
      order: [
        'ORDER',
        'topic or source: deliver messages of the same topic or source in order (none)',
      ],
      'change-order': CHANGE_ORDER,
      'allow-overlap': ALLOW_OVERLAP,
      fair: FAIR,
      concurrency: ['N', 'how many requests at the same time (1)'],
      waits: [
        'SECONDS,…',
        'the backoff after each failure of a message (5,300,1800,7200,18000,36000,43200)',
      ],
      tries: ['N', 'after this many failures, a message is dead (10)'],
      timeout: [
        'SECONDS',
        'the lease: if this command dies, its messages are redelivered after this time (30)',
      ],
      grace: [
        'SECONDS',
        'after SIGTERM, wait this long, then abort open requests without counting a failure (no limit)',
      ],
      nodes: NODES,
      shard: SHARD,
    },
    notes: 'To make a secret: echo whsec_$(openssl rand -base64 32) > FILE',
  },
  queue: {
    summary:
      'shows consumer groups and their messages, and pauses, retries, cancels or replays them',
    operand: ['action', 'topic', 'id'],
    options: {
      action: [
        'ACTION',
        'list, show, set-up, pause, resume, retry, discard, replay or remove (list)',
      ],
      topic: [
        'TOPIC',
        'the topic or pattern of the group; for one message, the topic of its event',
      ],
      id: ['ID', 'only the message with this id'],
      position: ['N', 'only the message at this position; use it for a CloudEvent'],
      group: ['NAME', 'the consumer group (default)'],
      state: [
        'STATE',
        'the messages that are scheduled, waiting, held, retrying, dead, done or discarded',
      ],
      reason: [
        'PATTERN',
        'the dead messages whose reason has this pattern, as `show TOPIC` prints it',
      ],
      source: [
        'SOURCE',
        'only the messages of this source; `show TOPIC` lists the largest backlogs',
      ],
      since: FILTERS.since,
      until: FILTERS.until,
      query: FILTERS.query,
      'include-scheduled': 'with replay --since: also older jobs that fell due in that time',
      order: ['ORDER', 'with set-up: none, topic or source'],
      'change-order': CHANGE_ORDER,
      fair: `with set-up, ${FAIR}`,
      'no-fair': 'with set-up: switch that off',
      'allow-overlap': `with set-up, ${ALLOW_OVERLAP}`,
      name: [
        'NAME',
        'with replay: its name; repeating it with the same name replays nothing twice',
      ],
      'new-results': 'with replay: store its results beside the old ones',
      yes: 'confirm a removal, or a change of many messages; without it, you only see a preview',
      limit: [
        'N|all',
        'with list --state or --source: end after this many messages of a shard (100)',
      ],
      nodes: NODES,
      shard: SHARD,
      json: 'with list and show: one JSON object per line',
    },
    notes: `Without an id or --state, retry takes the dead messages, and discard --source the waiting, retrying and scheduled ones.\nreplay chooses by --since, --until and --query.\n${TIMES}`,
  },
  retention: {
    summary: 'shows or changes how long events are kept',
    operand: 'topic',
    options: {
      topic: ['TOPIC', "a topic, or a pattern such as 'logs.**'; without it, all rules are shown"],
      'max-age': [
        'TIME',
        'delete older events: 90m (minutes), 24h or 30d; none removes this limit',
      ],
      'max-size': ['SIZE', 'delete the oldest events beyond this size: 500MB or 50GB'],
      'max-id-age': [
        'TIME',
        'stop deduplicating against deleted events that are older than this, to free their ids',
      ],
      except: ['PATTERN', 'leave these topics to other rules; may be repeated', 'many'],
      'remove-except': ['PATTERN', 'remove this exception; may be repeated', 'many'],
      'also-unfinished': 'also delete jobs that a group has yet to run, as for a legal deadline',
      'spare-unfinished': 'undo --also-unfinished',
      resume: 'resume a rule that a restore has paused',
      remove: 'remove the rule of the topic. Deleted events stay deleted',
      yes: 'change the rule; limits that you do not name stay. Without it, you only see a preview',
      nodes: NODES,
      shard: SHARD,
    },
  },
  forget: {
    summary: 'deletes events for good: one, those that match filters, or all that a topic has now',
    operand: ['topic', 'id'],
    options: {
      ...FILTERS,
      topic: ['TOPIC', "a topic; without an id also a pattern such as 'customers.4711.**'"],
      id: ['EVENT_ID', 'the event_id; this one event is forgotten at once'],
      contains: ['TEXT', 'some field of the payload has this whole value; may be repeated', 'many'],
      query: ['QUERY', "such as 'email:ana@example.com OR user.id:4711'"],
      loose: 'match as `search` does: also parts of values, in any case, and a negation alone',
      yes: 'forget the events; without it, they are only counted',
      wait: 'return when no file of any member has the content; alone, it waits for earlier erasures',
      nodes: NODES,
      shard: SHARD,
    },
    notes: `${TIMES}\nExits with 1 if nothing matches, or if --wait finds a member that is down or keeps a copy.\nThis cannot be undone. The ids stay known, so a retry cannot store a forgotten event again until its id expires.`,
  },
  client: {
    summary: 'writes CLIENTS_FILE: the clients, their tokens and their rights',
    operand: ['action', 'name'],
    options: {
      action: [
        'ACTION',
        '`add`, `change` (its rights), `rotate` (a new token; the old ones expire later), `remove` or `list`',
      ],
      name: ['NAME', 'the client'],
      publish: ['PATTERN,…', 'topics that it may publish to'],
      read: ['PATTERN,…', 'topics that it may read'],
      work: ['PATTERN,…', 'topics whose queues it may work on'],
      lock: ['PATTERN,…', 'resources that it may lock'],
      cache: ['PATTERN,…', 'keys of the cache that it may use'],
      forget: ['PATTERN,…', 'topics that it may erase, and set rules of retention for'],
      sources: ['SOURCE,…', 'sources of the CloudEvents that it may publish'],
      may: ['ROLE,…', 'observe, backup, forget (in all topics), operate'],
      'events-per-second': ['N', 'the most events that it may publish at each node (no limit)'],
      streams: ['N', 'how many streams it may hold open at each node (no limit)'],
      days: [
        'N',
        'with add: days until the token expires (never); with rotate: until the old ones expire (7)',
      ],
      file: ['FILE', 'the file (CLIENTS_FILE, or clients.json)'],
    },
    notes:
      "Rights and limits are for add and change. With change, each one that you name is replaced, and --read '' removes one.",
  },
  hook: {
    summary: 'writes HOOKS_FILE: the webhooks that the nodes receive, and their secrets',
    operand: ['action', 'name'],
    options: {
      action: ['ACTION', '`add`, `remove` or `list`'],
      name: ['NAME', 'the hook; its sender delivers to /hooks/NAME'],
      kind: [
        'KIND',
        'with add: standard, github, gitlab, stripe, paddle, shopify, slack, zoom, meta, twilio, mailgun, sendgrid or custom',
      ],
      'secret-file': ['FILE|-', "with add: the sender's signing secret (standard input)"],
      topic: ['TOPIC', 'with add: the prefix of its topics (hooks.NAME)'],
      'source-field': [
        'PATH',
        'with add: the field of the body to use as the source; if repeated, the first one present',
        'many',
      ],
      url: ['URL', 'twilio: the public URL of the hook, which Twilio signs'],
      'signature-header': [
        'HEADER',
        'custom: the header with the HMAC-SHA256 of the body, in hex or base64',
      ],
      'token-header': ['HEADER', 'custom: or the header with the secret itself'],
      'basic-user': ['USER', 'custom: or Basic authentication, with the secret as the password'],
      split: ['PATH', 'custom: the list of events in the body, or . if the body is that list'],
      'id-header': ['HEADER', 'custom: the header with the id'],
      'id-field': ['PATH', 'custom: or the field of the body with the id, such as data.id'],
      'type-header': ['HEADER', 'custom: the header with the type (none)'],
      'type-field': ['PATH', 'custom: or the field of the body with the type'],
      set: ['FIELD=VALUE', 'with add: any other field of a hook, such as signed_text', 'many'],
      rotate: 'with add: give an existing hook a second secret',
      'old-secret': 'with remove: remove only the older of its two secrets',
      file: ['FILE', 'the file (HOOKS_FILE, or hooks.json)'],
    },
  },
  found: {
    summary: 'founds a new cluster of empty nodes; a cluster that exists is left as it is',
    options: {
      wait: ['SECONDS', 'how long to wait until all nodes run and are connected (60)'],
      nodes: NODES,
      shard: SHARD,
    },
    notes:
      'Empty nodes with a cluster secret wait for this command. One URL is enough. It needs the right "operate".\n' +
      'If a cluster has lost its disks, restore a backup instead: a new cluster accepts all old ids as new.',
  },
  members: {
    summary: 'shows the members, or adds or removes a node while the cluster runs',
    operand: ['action', 'id'],
    options: {
      action: ['ACTION', '`add` or `remove`; without it, the members are shown'],
      id: ['ID', 'the NODE_ID; a removed one can never be used again'],
      wait: [
        'SECONDS',
        'how long to wait for the node to connect (15), and for the change to finish (120, or as long as copying makes progress); 0 does not wait',
      ],
      nodes: NODES,
      shard: SHARD,
    },
    notes:
      'Start a new node with an empty DATA_DIR, the secret of the cluster, and PEERS that names itself and a member.\n' +
      'A new node that would make the number of voters even stays a learner, which does not vote. To replace a node, add first, then remove.',
  },
  backup: {
    summary: 'saves everything into a folder: first all events, then only the new ones',
    operand: 'dir',
    options: {
      dir: ['DIR', 'the folder; nodes with RESTORE_FROM read it'],
      nodes: NODES,
      shard: SHARD,
      local: 'save what one node has, even if the cluster has no leader',
      check: 'verify all files of earlier backups, and not only some',
      list: 'only list the backups of the folder; with --check, also say which are broken',
    },
  },
  compare: {
    summary:
      'checks that all nodes have the same events, clients and hooks. Exits 1 if anything differs',
    options: {
      nodes: NODES,
      shard: SHARD,
      wait: ['SECONDS', 'how long they may take to reach a common applied index (10)'],
      'allow-missing': 'compare only the nodes that respond, which must be at least two',
    },
  },
  check: {
    summary: 'compares a ledger of publishes with the cluster. Exits 1 if they disagree',
    options: {
      ledger: ['FILE|-', 'written by `sekali publish --ledger FILE`, or by a program of yours'],
      nodes: NODES,
      shard: SHARD,
      exclusive: 'no other program ever published to this cluster: report events that nobody sent',
      wait: ['SECONDS', 'how long the nodes may take to reach a common applied index (10)'],
    },
    notes: 'The format of a ledger is described at the top of cluster/verify/ledger/lines.ts.',
  },
  chaos: {
    summary: 'breaks a cluster under load, and checks the events. Exits 1 if any is lost',
    options: {
      scenario: ['NAME', 'what to break (mixed); the names are below'],
      seconds: ['N', 'how long (60)'],
      cycles: ['N', 'how many faults'],
      seed: ['N', 'the same seed plans the same faults (random)'],
      engine: ['process|compose', 'run the nodes as processes or in containers (process)'],
      attach: [
        'URL,…',
        'nodes that are already running; they get load, and no faults (see --engine)',
      ],
      nodes: ['N', 'how many nodes (3), 3 to 9'],
      rate: ['N', 'events per second (600; in a soak 300)'],
      duplicate: ['SHARE', 'share of repeats among them, 0 to 1 (0.3)'],
      'base-port': ['PORT', 'client port of n1 (8101); peers use ports 1000 above'],
      data: ['DIR', 'keep the data in this directory (a temporary one)'],
      ledger: ['FILE', 'write the ledger, for `sekali check`'],
      report: ['FILE', 'write everything as JSON'],
      html: ['FILE', 'write a page with a timeline and charts (in a soak: soak.html)'],
    },
    notes:
      'Scenarios: kill-leader, kill-random, kill-all, pause-leader, partition-leader, one-way, flap, slow-disk,\n' +
      'rolling-restart, members, mixed, soak (all features at once, for as long as you like; it needs Linux and openssl).\n' +
      'With --engine compose, --attach also injects faults, if it runs in a container of the same Compose project.',
  },
  bench: {
    summary: 'measures new clusters of three nodes, and checks every acknowledged event',
    options: {
      mode: ['NAME,…', 'what to measure (single,concurrent,batch,sdk,read); the names are below'],
      seconds: ['N', 'length of each measurement (5)'],
      'warm-up': ['N', 'seconds of load before each (5)'],
      repeats: ['N', 'new clusters for each mode (3)'],
      signal: ['NAME', 'failover: SIGKILL or SIGSTOP (SIGKILL)'],
      kills: ['N', 'failover: how often in each cluster (10)'],
      events: ['N', 'how many, for the modes that first fill a store (see below)'],
      against: [
        'FILE|DIR,…',
        'other systems by their drivers (cluster/verify/bench/driver.ts), or other checkouts',
      ],
      'sync-delay': ['MS', 'added to each sync of a node, in both systems (0); needs Linux and cc'],
      'link-delay': ['MS', 'added to each message between nodes, in the same way (0)'],
      json: ['FILE', 'write everything as JSON'],
      'node-env': ['NAME=VALUE,…', 'more environment variables for every node, such as FSYNC=off'],
      'base-port': [
        'PORT',
        'client port of n1 (8201); n2 has the next one, peers use ports 1000 above',
      ],
      data: ['DIR', 'directory for the clusters, on the disk to be measured (a temporary one)'],
      entry: ['FILE', 'program of a node (node/main.ts)'],
    },
    notes: `Modes:
  single       one client, one event in a request
  concurrent   64 requests at once, one event each: to the leader, and to all nodes
  batch        16 requests at once, 100 events each
  steady       50 requests a second, for the CPU time: at first, and after the warm-up
  calls        the SDK's publish(): 64 calls at once, and one
  sdk          the same, as many at once as it allows
  otlp         16 requests at once, 100 log records each, in turn with batches at /publish
  shippers     the same with lines of JSON, by Loki's push API and at /v1/lines
  read         pages of 100 events, and /stats, 50 requests at once
  find         six searches in 200,000 and 2,000,000 log events; new streams and groups in them
  work         the queue: 64 workers with one message each, one worker, batches of 100
  workers      the SDK's work(), with a concurrency of 1,000, 64 and 1
  cache        the cache: reads from memory, writes alone, and while 1 and 8 programs have copies
  failover     the leader killed, or paused (--signal), 10 times (--kills) under load
  restart      a store of 1,000,000 events opened
  catch-up     a follower that is 500,000 events behind
  learner      the p99 of publishes while a new node copies 1 GB
  backup       a backup of 500,000 events, of 1,000 new ones, and publishes beside it
  size         memory and disk at 1, 2 and 5 million ids
  idle         CPU and memory of nodes without clients
  subscribers  1,000 readers of /subscribe at one node, 1,000 events a second published
  records      300 batches a second, without records and beside 30 MiB of records`,
  },
})

/**
 * @typedef {string | readonly [value: string, help: string, repeats?: 'many']} Option
 * @typedef {{
 *   readonly summary: string
 *   readonly options: Readonly<Record<string, Option>>
 *   readonly operand?: string | readonly string[]
 *   readonly refused?: Readonly<Record<string, string>>
 *   readonly notes?: string
 * }} Command
 */

/**
 * @param {string} name
 * @param {Command} command
 */
export function helpText(name, { summary, options, operand, notes }) {
  const operands = operand === undefined ? [] : [operand].flat()
  const rows = Object.entries(options).map(([option, described]) => {
    if (typeof described === 'string') return [`--${option}`, described]
    const [value, help] = described
    return [operands.includes(option) ? `[--${option}] ${value}` : `--${option} ${value}`, help]
  })
  rows.push(['--help', 'this text; defaults are in parentheses'])
  const width = Math.max(...rows.map(([left]) => left.length))
  const lines = rows.map(([left, help]) => `  ${left.padEnd(width)}  ${help}`)
  const end = notes === undefined ? [] : ['', notes]
  return [`sekali ${name}: ${summary}`, '', ...lines, ...end, ''].join('\n')
}
