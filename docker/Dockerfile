# Holdfast as an image: one bundled file, Node, and what a node needs of Debian.
#   docker build -t holdfast -f docker/Dockerfile .
# Three nodes with one command: docker compose -f docker/compose.yaml up --build
ARG BASE=node:24-bookworm-slim

FROM ${BASE} AS build
WORKDIR /source
# What the program needs, and of the tools only the bundler.
COPY package.json package-lock.json .npmrc ./
RUN npm ci --omit=dev --no-audit --no-fund --ignore-scripts --loglevel=error \
  && npm install --prefix /tools --no-audit --no-fund --ignore-scripts --loglevel=error \
       "esbuild@$(node -p "require('./package.json').devDependencies.esbuild")" \
  && cp -r /tools/node_modules/. node_modules/
COPY src src
COPY test/fencing/emulated test/fencing/emulated
COPY config/package config/package
RUN node config/package/main.ts build /opt/holdfast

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
