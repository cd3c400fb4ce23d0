import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Client, type NewAcl } from '@naru/client';
import { parseProperties } from '@naru/config';
import { CertificateAuthority } from '@naru/runtime/certificates';
import { TokenIssuer } from '../../../services/broker/src/security/sasl/testing/token-issuer.ts';
import { startLocalCluster } from '../../harness/local-cluster.ts';
import { freePort } from '../../harness/ports.ts';
import type { Access } from './access.ts';

const protocols = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'] as const;
type Protocol = (typeof protocols)[number];

/** Clients and brokers are most likely to disagree about commas, equals signs and non-ASCII letters. */
const user = { username: 'alice', password: 'pä=s,s wörd' };

/**
 * The principal of a client on each listener. Each principal may use only the topics and groups whose names begin with
 * the protocol name, so a client that the broker maps to the wrong principal has no permissions.
 */
const principals: Readonly<Record<Protocol, string>> = {
  PLAINTEXT: 'User:ANONYMOUS',
  SSL: 'User:CN=alice,O=Example',
  SASL_PLAINTEXT: `User:${user.username}`,
  SASL_SSL: `User:${user.username}`,
};

/** A broker with a listener for each protocol. Its other settings are those of `naru cluster start --secure`. */
export interface SecuredCluster extends AsyncDisposable {
  /** A client that is authenticated as a super user. */
  readonly sdk: Client;
  readonly servers: Readonly<Record<Protocol, string>>;
  /** All ways in which a client can connect. */
  readonly accesses: readonly Access[];
  /** Settings of a super user for command-line tools. */
  readonly adminFile: string;
  readonly dataDirectory: string;
}

export async function startSecuredCluster(): Promise<SecuredCluster> {
  const ports = new Map<string, number>();
  for (const name of [...protocols, 'INTERNAL']) ports.set(name, await freePort());
  const folder = mkdtempSync(join(tmpdir(), 'naru-security-'));
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text, { mode: 0o600 });
    return join(folder, name);
  };
  const authority = new CertificateAuthority('Users');
  const issuer = await TokenIssuer.create();
  const cluster = await startLocalCluster({
    brokers: 1,
    coordinators: 1,
    isSecure: true,
    brokerSettings: {
      listeners: [...ports].map(([name, port]) => `${name}://localhost:${port}`).join(','),
      'listener.security.protocol.map': [...protocols.map((name) => `${name}:${name}`), 'INTERNAL:SSL'].join(','),
      'listener.name.ssl.ssl.client.auth': 'required',
      'listener.name.ssl.ssl.truststore.location': file('users.pem', authority.certificate),
      'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER',
      'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(file('keys.json', issuer.keySet)).href,
      'sasl.oauthbearer.expected.issuer': issuer.name,
      'sasl.oauthbearer.expected.audience': issuer.audience,
    },
  });
  const { dataDirectory } = cluster;
  const servers = Object.fromEntries([...ports].map(([name, port]) => [name, `localhost:${port}`]));
  const adminFile = join(dataDirectory, 'client.properties');
  const sdk = new Client({ ...parseProperties(readFileSync(adminFile)), 'bootstrap.servers': servers.SASL_SSL });
  await admit(sdk);
  const { certificate, key } = authority.issue({
    subject: [
      ['O', 'Example'],
      ['CN', user.username],
    ],
  });
  const identity = {
    certificate: file('alice.crt', certificate),
    key: file('alice.key', key),
    keystore: file('alice.pem', certificate + key),
  };
  const token = file('token', await issuer.token(user.username, { nowMs: Date.now(), seconds: 7_200 }));
  return {
    sdk,
    servers: servers as SecuredCluster['servers'],
    accesses: accessesOf(join(dataDirectory, 'security', 'ca.pem'), identity, token),
    adminFile,
    dataDirectory,
    [Symbol.asyncDispose]: async () => {
      await sdk.close();
      await cluster[Symbol.asyncDispose]();
      rmSync(folder, { recursive: true });
    },
  };
}

/** The first six entries cover every kind of access. PLAINTEXT is covered by all other suites. */
function accessesOf(ca: string, identity: Pick<Access, 'certificate' | 'key' | 'keystore'>, token: string): Access[] {
  const bearer = { token, mechanism: 'OAUTHBEARER' } as const;
  const scram256 = { ...user, mechanism: 'SCRAM-SHA-256' } as const;
  const scram512 = { ...user, mechanism: 'SCRAM-SHA-512' } as const;
  const plain = { ...user, mechanism: 'PLAIN' } as const;
  return [
    { protocol: 'SASL_SSL', ca, ...scram512 },
    { protocol: 'SASL_SSL', ca, ...plain },
    { protocol: 'SSL', ca, ...identity },
    { protocol: 'SASL_SSL', ca, ...scram256 },
    { protocol: 'SASL_PLAINTEXT', ...scram512 },
    { protocol: 'SASL_SSL', ca, ...bearer },
    { protocol: 'SASL_PLAINTEXT', ...plain },
    { protocol: 'SASL_PLAINTEXT', ...scram256 },
    { protocol: 'SASL_PLAINTEXT', ...bearer },
    { protocol: 'PLAINTEXT' },
  ];
}

/** Creates the user and grants each principal its permissions. */
async function admit(sdk: Client): Promise<void> {
  await using admin = sdk.admin();
  const { username, password } = user;
  const credentials = (['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const).map((mechanism) => {
    return { user: username, password, mechanism };
  });
  const outcomes = [
    ...(await admin.alterUserScramCredentials(credentials).settled()),
    ...(await admin.createAcls(acls()).settled()),
  ];
  const failed = outcomes.find(({ error }) => error !== undefined);
  if (failed !== undefined) throw failed.error;
}

function acls(): NewAcl[] {
  return protocols.flatMap((protocol) =>
    (['topic', 'group'] as const).map((type) => ({
      pattern: { type, name: `${protocol}.`, patternType: 'prefixed' as const },
      entry: { principal: principals[protocol], operation: 'all' as const },
    })),
  );
}
