/** Lets tests run while `valkey-ts up` has the ports that the project file sets. */
import { upAt } from './development.js';
import type { DescribedServer, ProjectFile } from './project-file.js';

/** The test servers do without those ports. Node clients still reach them at the plain and TLS ones, by redirection. */
export function besideUp(file: ProjectFile, listens: boolean | undefined): ProjectFile {
  const adapt = (server: DescribedServer): DescribedServer => {
    const settings = Object.entries(server.options.config ?? {});
    const taken = settings.filter(
      ([name, port]) =>
        (listens ? /^http-port$/i : /^((http|tls)-)?port$/i).test(name) &&
        upAt(Number(port), process.cwd()),
    );
    if (taken.length === 0) return server;
    const hasTls = !taken.some(([name]) => /^tls/i.test(name));
    const kept = settings.filter(
      (one) => !taken.includes(one) && (hasTls || !/^tls-/i.test(one[0])),
    );
    const redirected = taken.flatMap(([name, port]) =>
      /^http/i.test(name) ? [] : { host: 'localhost', port: Number(port) },
    );
    return {
      ...server,
      addresses: [...server.addresses, ...redirected],
      options: { ...server.options, config: Object.fromEntries(kept) },
    };
  };
  return { ...file, servers: file.servers.map(adapt) };
}
