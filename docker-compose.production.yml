# Three containers with https, and clients that need tokens. It needs the folder `production`, readable for the
# user 1000, who runs the nodes. docs/operations/deployment.md, "Set up a cluster in ten minutes", makes this folder:
#
#   docker compose -f docker-compose.yml -f docker-compose.production.yml up --build

x-environment: &environment
  TLS_CERT_FILE: /production/node.pem
  TLS_KEY_FILE: /production/node.key
  CLIENTS_FILE: /production/clients.json

services:
  n1:
    environment:
      <<: *environment
      ADVERTISE_URL: https://localhost:${PORT_PREFIX:-800}1
    volumes: ['./production:/production:ro']
  n2:
    environment:
      <<: *environment
      ADVERTISE_URL: https://localhost:${PORT_PREFIX:-800}2
    volumes: ['./production:/production:ro']
  n3:
    environment:
      <<: *environment
      ADVERTISE_URL: https://localhost:${PORT_PREFIX:-800}3
    volumes: ['./production:/production:ro']
