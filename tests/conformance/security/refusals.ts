import type { CheckList } from '../check-list.ts';
import type { Command, PreparedClient } from '../third-party-client.ts';
import type { Access } from './access.ts';
import type { SecuredCluster } from './secured-cluster.ts';

/** The error that a broker returns for an unknown user or a wrong password. */
const refused = /Authentication failed: unknown user, wrong password/;

/** A client that fails to authenticate receives an error instead of retrying until a timeout. */
export async function checkRefusals(
  name: string,
  client: PreparedClient,
  { servers, accesses }: SecuredCluster,
  list: CheckList,
): Promise<void> {
  const sasl = accesses.find(({ protocol }) => protocol === 'SASL_SSL') as Access;
  const { ca } = sasl;
  const cases: readonly (readonly [title: string, access: Access, at: keyof SecuredCluster['servers'], RegExp])[] = [
    ['a wrong password', { ...sasl, password: 'wrong' }, 'SASL_SSL', refused],
    ['an unknown user', { ...sasl, username: 'bob' }, 'SASL_SSL', refused],
    ['no certificate where one is required', { protocol: 'SSL', ca: ca as string }, 'SSL', /SSL/i],
    ['TLS at a port without it', { protocol: 'SSL', ca: ca as string }, 'PLAINTEXT', /SSL/i],
  ];
  const commands = cases.flatMap(([, access, at]): Command[] => [
    { do: 'connect', servers: servers[at], access },
    { do: 'brokers' },
  ]);
  const results = await client.run(servers.PLAINTEXT, commands);
  for (const [i, [title, , , expected]] of cases.entries()) {
    const errors = results.slice(2 * i, 2 * i + 2).map((result) => ('error' in result ? result.error : ''));
    list.verdict(`${name} reports ${title}`, expected.test(errors.join('')), JSON.stringify(errors));
  }
}
