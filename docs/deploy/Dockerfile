# An image with the executable of valkey-ts. The build context is a clone: see docs/running.md.
FROM node:26-slim AS build
WORKDIR /source
COPY . .
RUN npm run executable

FROM debian:trixie-slim
# Node is linked to libatomic since version 25.
RUN apt-get update && apt-get install --yes --no-install-recommends libatomic1 && rm -r /var/lib/apt/lists
COPY --from=build /source/dist/executable/valkey-ts /usr/local/bin/
RUN ln -s valkey-ts /usr/local/bin/valkey-server \
    && ln -s valkey-ts /usr/local/bin/valkey-sentinel \
    && mkdir /data \
    && chown 1000:1000 /data

# By number, so that an orchestrator can tell that it is not root.
USER 1000:1000
WORKDIR /data
VOLUME /data
EXPOSE 6379

# With another port, set VALKEY_PORT. With TLS alone, replace this check.
HEALTHCHECK --interval=10s --timeout=3s --start-period=60s CMD ["valkey-ts", "--ping"]

ENTRYPOINT ["valkey-ts"]
