# The image of a dnd node. Build it from the repository root:
#
#     docker build -f tools/deploy/Dockerfile -t dnd .
#
# packages/docs/deployment.md shows how to run it.
#
# On a host without IPv4, add --network host. Docker's default network has no IPv6, so npm could not
# reach its registry.

FROM node:26-slim AS build
WORKDIR /source
# The .dockerignore at the root is an allowlist, so this copies only sources.
COPY . .
RUN npm ci && npm run pack -- server /tarballs
WORKDIR /dnd
# The lockfile keeps the other dependencies at the versions that were tested.
RUN cp /source/package-lock.json . && echo '{}' > package.json \
    && npm install --ignore-scripts --no-audit --no-fund /tarballs/*.tgz

FROM node:26-slim
# glibc's allocator keeps much of the memory that LevelDB's threads have freed.
RUN apt-get update && apt-get install -y --no-install-recommends libjemalloc2 curl \
    && rm -rf /var/lib/apt/lists/*
ENV LD_PRELOAD=libjemalloc.so.2
COPY --from=build /dnd/node_modules /dnd/node_modules
COPY tools/deploy/health.sh /usr/local/bin/dnd-health
RUN ln -s /dnd/node_modules/.bin/dnd /usr/local/bin/dnd && install -d -o 1000 -m 700 /data
# This fails if a cached base image is older than Node.js 26.15. Then build with --pull.
RUN dnd --version
# The container's IP address is not known in advance, so the node listens on all IPv4 and IPv6
# interfaces. That requires encryption keys and API tokens, or DND_INSECURE=1 on a trusted network.
ENV DND_ADDRESS=:: DND_DATA_DIR=/data
VOLUME /data
# Redis clients are served only with DND_REDIS_PORT=6379 or DND_REDIS_CLUSTER_PORT=7379.
EXPOSE 5000/tcp 5000/udp 6000 6080 6379 7379
USER 1000
# This checks the node's readiness. The failure of other nodes does not make the container unhealthy.
HEALTHCHECK --interval=10s --start-period=1m CMD ["dnd-health"]
# Run dnd directly, because npm or a shell would not forward SIGTERM to it.
ENTRYPOINT ["dnd"]
