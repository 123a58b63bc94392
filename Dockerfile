# One image for a node and for the commands: Node.js, the package `sekali`, and a few programs of Debian, such as a shell.
# With CLIENTS_FILE or OPEN_ACCESS=on as its only setting, it is a cluster of one node.
# Plain syntax, so that builders without BuildKit can read it, too.

FROM node:26-bookworm-slim AS build
WORKDIR /build
COPY package.json package-lock.json ./
COPY client/package.json client/
# Without install scripts: they would only fetch or compile what the packages already bring for Linux.
RUN npm ci --ignore-scripts --no-audit --no-fund --loglevel=error
COPY . .
RUN npm pack --silent

WORKDIR /app
RUN npm install --ignore-scripts --no-audit --no-fund --loglevel=error /build/sekali-*.tgz \
 && find node_modules/classic-level/prebuilds -mindepth 1 -maxdepth 1 ! -name 'linux*' -exec rm -r {} + \
 && rm -r node_modules/classic-level/deps \
 # The bundle has these.
 && rm -r node_modules/@bufbuild node_modules/hono node_modules/@hono node_modules/hysnappy node_modules/level
# Node.js keeps here what it compiles, so that a node starts with half of the CPU time. It uses this only for the same
# user and the same flags as in CMD.
RUN install -d -o node compiled \
 && NODE_COMPILE_CACHE=/app/compiled setpriv --reuid=node --regid=node --clear-groups \
      node --enable-source-maps --disable-warning=ExperimentalWarning --v8-pool-size=1 --initial-heap-size=64 --heap-growing-percent=70 --max-semi-space-size=8 --no-allocation-site-pretenuring --expose-gc \
        node_modules/sekali/dist/sekali/node/main.js --help \
 && chown -R root:root compiled && chmod -R a+rX compiled

# The base image is larger than all that a node needs of it: programs, and the libraries that they load. `kubectl cp` needs tar.
RUN mkdir -p /image/bin /image/usr/local/bin /image/etc && ln -s ../bin /image/usr/bin \
 && for name in sh env cat cp find head ls mkdir mv od rm sleep tar tr; do cp "$(command -v $name)" /image/bin/; done \
 && cp /usr/local/bin/node /image/usr/local/bin/ \
 && ldd /image/bin/* /image/usr/local/bin/node | grep -o '/lib[^ ]*' | sort -u | xargs cp -L --parents -t /image \
 && cp /etc/passwd /etc/group /image/etc/ \
 && cp -r /app /image/app \
 && install -d -m 1777 /image/tmp \
 # A new volume takes over the owner of the folder that it is mounted on.
 && install -d -o node -g node /image/data /image/secret

FROM scratch
COPY --from=build /image /
WORKDIR /app
ENV PATH=/app/node_modules/.bin:/usr/local/bin:/bin NODE_ENV=production NODE_COMPILE_CACHE=/app/compiled \
    MALLOC_ARENA_MAX=1 MALLOC_MMAP_THRESHOLD_=786432 MALLOC_TRIM_THRESHOLD_=16777216 \
    NODE_ID=n1 PEERS=n1=http://127.0.0.1:9001 HOST=0.0.0.0 PEER_HOST=0.0.0.0 OPS_PORT=9000 DATA_DIR=/data
# Owns nothing but /data: the process cannot change its own code.
USER node
VOLUME /data
EXPOSE 8001 9001
STOPSIGNAL SIGTERM
# The check has its own, shorter timeout for the node's response. This one includes the start of Node.js, which takes
# seconds on a busy machine.
HEALTHCHECK --interval=5s --timeout=30s --retries=3 --start-period=10s CMD ["node", "node_modules/sekali/dist/sekali/node/healthcheck.js"]
# Why these flags, and the MALLOC_ settings: cluster/node-flags.mjs.
CMD ["node", "--enable-source-maps", "--disable-warning=ExperimentalWarning", "--v8-pool-size=1", "--initial-heap-size=64", "--heap-growing-percent=70", "--max-semi-space-size=8", "--no-allocation-site-pretenuring", "--expose-gc", "node_modules/sekali/dist/sekali/node/main.js"]
