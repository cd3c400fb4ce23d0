import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client, type NewAcl } from '@naru/client';
import { type LocalClusterOptions, startLocalCluster } from './local-cluster.ts';

export type SharedCluster = Awaited<ReturnType<typeof startSharedCluster>>;

/** The processes of `naru cluster start --secure`, with the means to add users and to act as them. */
export async function startSharedCluster(options: LocalClusterOptions) {
  const cluster = await startLocalCluster({ coordinators: 1, isSecure: true, ...options });
  const read = (file: string): string => readFileSync(join(cluster.dataDirectory, file), 'utf8').trim();
  const ca = read('security/ca.pem');
  const passwordOf = (user: string): string => (user === 'admin' ? read('security/password') : `password:of ${user}`);
  const clients: Client[] = [];
  const client = (username: string): Client => {
    const sasl = { mechanism: 'scram-sha-512', username, password: passwordOf(username) } as const;
    clients.push(new Client({ bootstrapServers: cluster.bootstrapServers, ssl: { ca }, sasl, logger: false }));
    return clients.at(-1) as Client;
  };
  const admin = client('admin').admin();
  return {
    ...{ ...cluster, read, ca, passwordOf, client, admin },
    /** `port` is the number without the cluster's offset. */
    url: (port: number, scheme = 'https'): string => `${scheme}://localhost:${port + cluster.layout.portOffset}`,
    basic: (user: string): string => `Basic ${btoa(`${user}:${passwordOf(user)}`)}`,
    async addUser(
      user: string,
      ...grants: readonly [NewAcl['entry']['operation'], NewAcl['pattern']][]
    ): Promise<void> {
      await admin
        .alterUserScramCredentials([{ user, mechanism: 'SCRAM-SHA-512', password: passwordOf(user) }])
        .orThrow();
      const acls = grants.map(([operation, pattern]) => ({ pattern, entry: { principal: `User:${user}`, operation } }));
      if (acls.length > 0) await admin.createAcls(acls).orThrow();
    },
    async [Symbol.asyncDispose](): Promise<void> {
      await Promise.allSettled(clients.map((one) => one.close({ timeoutMs: 1_000 })));
      await cluster[Symbol.asyncDispose]();
    },
  };
}
