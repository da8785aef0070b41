# An image with the valkey-ts executable. Build it from a clone of the repository: see docs/running.md.
# It needs Node 26.6 or later: `docker build --pull` replaces an older image.
FROM node:26-slim AS build
WORKDIR /source
COPY . .
RUN npm run executable

FROM debian:trixie-slim
# The same user as in Valkey's image. Create it first, or valkey-tools would create it with a different ID.
RUN groupadd --system --gid 999 valkey && useradd --system --uid 999 --gid valkey valkey
# Node needs libatomic. valkey-tools provides valkey-cli and valkey-benchmark.
RUN apt-get update \
    && apt-get install --yes --no-install-recommends libatomic1 tzdata valkey-tools \
    && rm -r /var/lib/apt/lists
COPY docs/deploy/docker-entrypoint.sh /usr/local/bin/
COPY --from=build /source/dist/executable/valkey-ts /usr/local/bin/
# Any user may write to a new volume, so that --user works.
RUN cd /usr/local/bin \
    && chmod 755 docker-entrypoint.sh \
    && for name in server sentinel check-aof check-rdb; do ln -s valkey-ts valkey-$name; done \
    && for name in cli benchmark; do ln -s /usr/bin/valkey-$name valkey-$name; done \
    && for name in server sentinel check-aof check-rdb cli benchmark; do ln -s valkey-$name redis-$name; done \
    && install -d -o 999 -g 999 -m 1777 /data /run/valkey

# Turns protected mode off by default, and lets --ping and --alive find the server on any port.
ENV VALKEY_TS_CONTAINER=1
WORKDIR /data
VOLUME /data
EXPOSE 6379

# Docker Swarm kills an unhealthy container, so a server that is loading or cannot save must pass.
HEALTHCHECK --interval=10s --timeout=10s --start-period=60s CMD ["valkey-ts", "--alive"]

# The entry point starts as root to take ownership of the volume, then runs the server as an unprivileged user.
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["valkey-server"]
