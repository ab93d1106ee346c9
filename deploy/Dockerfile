# Builds the executable and its image with Docker alone: docker build -f deploy/Dockerfile -t konsul .
ARG BASE_IMAGE=debian:12-slim
FROM ${BASE_IMAGE} AS build
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates npm tini
# Behind a proxy that intercepts TLS: its CA certificate, in PEM.
ARG EXTRA_CA=
RUN if [ -n "$EXTRA_CA" ]; then echo "$EXTRA_CA" > /usr/local/share/ca-certificates/extra.crt && update-ca-certificates; fi
ENV NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt
WORKDIR /konsul
# Dependencies are fetched again only when their versions change.
COPY package.json bun.lock ./
COPY scripts/setup scripts/setup
RUN scripts/setup
COPY . .
# The commit that `konsul version` names. The build cannot read it, as the context has no .git.
ARG COMMIT=unknown
RUN node_modules/.bin/bun scripts/build.ts dist/konsul "$COMMIT" \
  && node_modules/.bin/bun scripts/third-party-licences.ts > dist/THIRD-PARTY-LICENCES.txt

FROM ${BASE_IMAGE}
RUN groupadd --system --gid 10001 konsul \
  && useradd --system --uid 10001 --gid konsul --home-dir /data --shell /usr/sbin/nologin konsul \
  && mkdir -p /data && chown konsul:konsul /data && chmod 700 /data
COPY --from=build /konsul/dist/konsul /usr/local/bin/konsul
COPY --from=build /konsul/LICENSE /konsul/dist/THIRD-PARTY-LICENCES.txt /usr/share/doc/konsul/
# PID 1 must reap the processes that script checks leave behind, or zombies would fill the container.
COPY --from=build /usr/bin/tini-static /usr/local/bin/tini
COPY --from=build /usr/share/doc/tini/copyright /usr/share/doc/tini/
# An executable compiled by Bun reads these two variables, which would change how it runs.
ENV BUN_OPTIONS= BUN_BE_BUN=
ENV KONSUL_DATA_DIR=/data KONSUL_LOG_FORMAT=json
USER konsul
VOLUME /data
EXPOSE 8888 7000 8600 8600/udp
# With another port or with TLS, set KONSUL_HTTP_ADDR for this check.
HEALTHCHECK --interval=5s --timeout=3s --start-period=30s --retries=3 CMD ["konsul", "health", "--ready"]
ENTRYPOINT ["tini", "-s", "--", "env", "-u", "BUN_OPTIONS", "-u", "BUN_BE_BUN", "konsul"]
CMD ["agent"]
