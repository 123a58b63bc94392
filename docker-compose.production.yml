# Three containers with https, and clients that need tokens. It needs the folder `production`, readable for the
# user 1000, who runs the nodes. docs/operations/deployment.md, "With Docker", makes this folder and founds the cluster:
#
#   docker compose -f docker-compose.yml -f docker-compose.production.yml up --build

x-environment: &environment
  NEW_CLUSTER: 'off'
  OPEN_ACCESS: 'off'
  CLIENTS_FILE: /production/clients.json

services:
  n1:
    environment:
      <<: *environment
      ADVERTISE_URL: https://localhost:${PORT_PREFIX:-800}1
      TLS_CERT_FILE: /production/n1/node.pem
      TLS_KEY_FILE: /production/n1/node.key
    volumes: ['./production:/production:ro']
  n2:
    environment:
      <<: *environment
      ADVERTISE_URL: https://localhost:${PORT_PREFIX:-800}2
      TLS_CERT_FILE: /production/n2/node.pem
      TLS_KEY_FILE: /production/n2/node.key
    volumes: ['./production:/production:ro']
  n3:
    environment:
      <<: *environment
      ADVERTISE_URL: https://localhost:${PORT_PREFIX:-800}3
      TLS_CERT_FILE: /production/n3/node.pem
      TLS_KEY_FILE: /production/n3/node.key
    volumes: ['./production:/production:ro']
