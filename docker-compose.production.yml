# Three containers with https, and clients that need tokens. Each node gets its own folder in `production/docker`, readable
# for the user 1000, who runs it. docs/operations/deployment.md, "With Docker", makes these folders and founds the cluster:
#
#   docker compose -f docker-compose.yml -f docker-compose.production.yml up --build

x-environment: &environment
  NEW_CLUSTER: 'off'
  OPEN_ACCESS: 'off'
  CLIENTS_FILE: /production/clients.json
  HOOKS_FILE: /production/hooks.json

services:
  n1:
    environment:
      <<: *environment
      ADVERTISE_URL: https://localhost:${PORT_PREFIX:-800}1
      TLS_CERT_FILE: /production/node.pem
      TLS_KEY_FILE: /production/node.key
    volumes: ['./production/docker/n1:/production:ro']
  n2:
    environment:
      <<: *environment
      ADVERTISE_URL: https://localhost:${PORT_PREFIX:-800}2
      TLS_CERT_FILE: /production/node.pem
      TLS_KEY_FILE: /production/node.key
    volumes: ['./production/docker/n2:/production:ro']
  n3:
    environment:
      <<: *environment
      ADVERTISE_URL: https://localhost:${PORT_PREFIX:-800}3
      TLS_CERT_FILE: /production/node.pem
      TLS_KEY_FILE: /production/node.key
    volumes: ['./production/docker/n3:/production:ro']
