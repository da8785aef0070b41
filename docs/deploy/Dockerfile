# An image of valkey-ts. The build context is a folder with the tarball of `npm pack`: see docs/running.md.
FROM node:22-slim

COPY valkey-ts-*.tgz /tmp/package/
RUN npm install --global /tmp/package/valkey-ts-*.tgz \
    && rm -r /tmp/package \
    && mkdir /data \
    && chown 1000:1000 /data

# The user `node` of the base image, by number, so that an orchestrator can tell that it is not root.
USER 1000:1000
WORKDIR /data
VOLUME /data
EXPOSE 6379

# Healthy when PING gets PONG, or NOAUTH from a server with a password; not while it answers LOADING.
# With another port, set VALKEY_PORT. With TLS alone, replace this check.
HEALTHCHECK --interval=10s --timeout=3s --start-period=60s CMD ["node", "-e", \
    "net.connect(process.env.VALKEY_PORT ?? 6379, '127.0.0.1').on('error', () => process.exit(1)).on('close', () => process.exit(1)).on('data', (reply) => process.exit(/^(.PONG|-NOAUTH)/.test(reply) ? 0 : 1)).write('PING\\r\\n')"]

ENTRYPOINT ["valkey-ts"]
