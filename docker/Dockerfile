# Holdfast as an image: one bundled file, Node, and what a node needs of Debian.
#   docker build -t holdfast -f docker/Dockerfile .
# Three nodes with one command: docker compose -f docker/compose.yaml up --build
ARG BASE=node:26-bookworm-slim

FROM ${BASE} AS build
WORKDIR /source
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts --loglevel=error
COPY src src
COPY config/package config/package
RUN node config/package/main.ts build /opt/holdfast

# The network witness alone: docker build -t holdfast-witness --target witness -f docker/Dockerfile .
FROM ${BASE} AS witness
COPY --from=build /opt/holdfast/witness.js /opt/holdfast/package.json /opt/holdfast/
COPY --from=build /opt/holdfast/node_modules /opt/holdfast/node_modules
RUN install -d -o 65534 -g 65534 -m 0700 /var/lib/holdfast-witness
USER 65534:65534
VOLUME /var/lib/holdfast-witness
EXPOSE 7401
ENTRYPOINT ["node", "--jitless", "--optimize-for-size", "--single-threaded", "--v8-pool-size=1", \
  "--expose-gc", "--disable-sigusr1", "/opt/holdfast/witness.js"]

FROM ${BASE}
RUN apt-get update -q \
  && apt-get install -y -q --no-install-recommends \
       iproute2 libnftables1 mount nftables tini util-linux \
  && rm -rf /var/lib/apt/lists/* /var/cache/apt /var/log/* \
       /usr/local/lib/node_modules /usr/local/bin/npm /usr/local/bin/npx /opt/yarn* \
  && useradd --system --home-dir /var/lib/holdfast --shell /usr/sbin/nologin holdfast \
  && install -d -o holdfast -g holdfast -m 0750 /var/lib/holdfast /run/holdfast
COPY --from=build /opt/holdfast /opt/holdfast
COPY docker/entrypoint.sh /usr/local/bin/holdfast-entrypoint
COPY docker/example /opt/holdfast/example
RUN ln -s /opt/holdfast/holdfast.js /usr/local/bin/holdfast
VOLUME /var/lib/holdfast
ENTRYPOINT ["holdfast-entrypoint"]
CMD ["holdfast", "run", "--config", "/etc/holdfast/holdfast.yaml"]
HEALTHCHECK --interval=30s --timeout=10s --start-period=30s CMD ["holdfast", "status"]
