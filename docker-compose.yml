# Three nodes in three containers: `docker compose up --build`, then publish to http://localhost:8001, 8002 or 8003.
# Read by docker-compose 1.29 and by the Compose of today. docs/operations/deployment.md, "With Docker", has the rest.
#
#   PORT_PREFIX      the client ports without their last digit: 1800 publishes 18001, 18002, 18003
#   EVENTS, RATE_PER_SEC, DUP_RATE   of the publisher in the profile `demo`
#   SECONDS_OF_CHAOS, DOCKER_SOCKET   how long the profile `chaos` goes on, and where Docker listens (/var/run/docker.sock)
#   LINES_TO_LOG     how many lines the profile `logs` adds to those of the last hour; it uses DOCKER_SOCKET, too

x-node: &node
  # No `image:`: several builds of one tag get in each other's way; as many tags of one image do not.
  build: .
  # A node whose disk refuses ends itself by SIGKILL, which process 1 of a container is immune to. So another one is that.
  init: true
  restart: unless-stopped
  # Hands leadership over and finishes what is in flight, which has a deadline of 10 s.
  stop_grace_period: 20s
  read_only: true
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  logging: &logging
    driver: json-file
    options: { max-size: 10m, max-file: '3' }

x-command: &command
  build: .
  init: true
  read_only: true
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  logging: *logging
  healthcheck: { disable: true }
  networks: [clients]
  volumes: ['ledger:/data']

x-environment: &environment
  # Names that only the network `peers` knows: a node cut off from it finds no way round through the clients' network.
  PEERS: n1=http://n1-peer:9001,n2=http://n2-peer:9001,n3=http://n3-peer:9001
  CLUSTER_SECRET_FILE: /secret/cluster
  # This is a demo: empty volumes begin a new cluster, and no client needs a token.
  NEW_CLUSTER: 'on'
  OPEN_ACCESS: 'on'

x-after-secret: &after-secret
  secret: { condition: service_completed_successfully }

services:
  # Draws what the nodes know each other by, at the first start, into a volume that nobody else has.
  secret:
    <<: *node
    restart: 'no'
    network_mode: none
    healthcheck: { disable: true }
    command:
      - sh
      - -ec
      - |
        [ ! -s /secret/cluster ] || exit 0
        umask 077
        head -c 32 /dev/urandom | od -An -v -tx1 | tr -d ' \n' > /secret/drawn
        mv /secret/drawn /secret/cluster
    volumes: ['secret:/secret']

  n1:
    <<: *node
    environment:
      <<: *environment
      NODE_ID: n1
      ADVERTISE_URL: http://localhost:${PORT_PREFIX:-800}1
    ports: ['127.0.0.1:${PORT_PREFIX:-800}1:8001']
    networks: { clients: { aliases: [sekali] }, peers: { aliases: [n1-peer] } }
    volumes: ['n1-data:/data', 'secret:/secret:ro']
    depends_on: *after-secret

  n2:
    <<: *node
    environment:
      <<: *environment
      NODE_ID: n2
      ADVERTISE_URL: http://localhost:${PORT_PREFIX:-800}2
    ports: ['127.0.0.1:${PORT_PREFIX:-800}2:8001']
    networks: { clients: { aliases: [sekali] }, peers: { aliases: [n2-peer] } }
    volumes: ['n2-data:/data', 'secret:/secret:ro']
    depends_on: *after-secret

  n3:
    <<: *node
    environment:
      <<: *environment
      NODE_ID: n3
      ADVERTISE_URL: http://localhost:${PORT_PREFIX:-800}3
    ports: ['127.0.0.1:${PORT_PREFIX:-800}3:8001']
    networks: { clients: { aliases: [sekali] }, peers: { aliases: [n3-peer] } }
    volumes: ['n3-data:/data', 'secret:/secret:ro']
    depends_on: *after-secret

  # Publishes, keeps a ledger of what it was told, and ends.
  publisher:
    <<: *command
    profiles: [demo]
    command: [sekali, publish, --events, '${EVENTS:-20000}', --ledger, /data/ledger.ndjson]
    environment:
      SEKALI_NODES: &urls http://n1:8001,http://n2:8001,http://n3:8001
      RATE_PER_SEC: ${RATE_PER_SEC:-500}
      DUP_RATE: ${DUP_RATE:-0.3}
    depends_on: &all-nodes
      n1: { condition: service_healthy }
      n2: { condition: service_healthy }
      n3: { condition: service_healthy }

  # Holds everything that any publisher of this project was ever told against all nodes.
  verdict:
    <<: *command
    profiles: [demo]
    command: [sekali, check, --ledger, /data/ledger.ndjson]
    environment: { SEKALI_NODES: *urls }
    depends_on:
      publisher: { condition: service_completed_successfully }

  # Kills the leader again and again, while clients of every kind publish and read, then judges, and ends with the verdict.
  # It gives its orders to Docker itself, and whoever may do that owns the machine: so it runs only in a profile.
  chaos: &chaos
    <<: *command
    profiles: [chaos]
    command: [sekali, chaos, --engine, compose, --attach, *urls, --scenario, kill-leader, --seconds, '${SECONDS_OF_CHAOS:-60}']
    # The socket belongs to root, or to a group whose number differs from machine to machine. It keeps no capabilities.
    user: root
    # To start again what it has killed, and to judge, also when it is told to stop.
    stop_grace_period: 90s
    # Not the short form: that would make a folder where there is no socket.
    volumes:
      - ledger:/data
      - { type: bind, source: '${DOCKER_SOCKET:-/var/run/docker.sock}', target: /var/run/docker.sock }
    depends_on: *all-nodes

  # Logs as three services of a shop, through OpenTelemetry's SDK. That is a development dependency, so this runs in the stage
  # that builds the image.
  checkout:
    <<: *command
    profiles: [logs]
    build: { context: ., target: build }
    user: node
    volumes: []
    command: [node, /build/docs/examples/logging-service.mjs]
    # An export may take 10 s with its retries.
    stop_grace_period: 30s
    environment:
      # An exporter has one address. This name resolves to all nodes that run.
      OTEL_EXPORTER_OTLP_LOGS_ENDPOINT: http://sekali:8001/v1/logs
      LINES: ${LINES_TO_LOG:-5000}
      PAGE: http://localhost:${PORT_PREFIX:-800}1
    depends_on: *all-nodes

  # Kills the leader three times while `checkout` logs, with some load of its own. Like `chaos`, it has the socket of Docker.
  killer:
    <<: *chaos
    profiles: [logs]
    command: [sekali, chaos, --engine, compose, --attach, *urls, --scenario, kill-leader, --cycles, '3', --rate, '200']
    depends_on:
      checkout: { condition: service_started }

networks:
  # Without a way out of this machine, and without any port of it.
  peers: { internal: true }
  clients: {}

volumes:
  n1-data: {}
  n2-data: {}
  n3-data: {}
  secret: {}
  ledger: {}
