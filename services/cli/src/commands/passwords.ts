import type { Admin, ScramCredentialAlteration } from '@naru/client';
import { bootstrapFlags, withClient } from '../connection.ts';
import { parseFlags, UsageError } from '../flags.ts';
import { scramText } from '../scram-text.ts';

const flags = {
  ...bootstrapFlags,
  alter: { kind: 'switch', doc: 'Change passwords' },
  'entity-type': { kind: 'value', value: 'users', doc: 'users' },
  'entity-name': { kind: 'value', value: 'name', doc: 'Name of the user' },
  user: { kind: 'value', value: 'name', doc: 'Same as --entity-type users --entity-name <name>' },
  'add-config': { kind: 'list', value: 'SCRAM-SHA-256=[…]', doc: 'The password' },
  'delete-config': { kind: 'list', value: 'SCRAM-SHA-256', doc: 'The password to remove' },
  force: { kind: 'switch', doc: 'No effect' },
} as const;

const scramName = /^SCRAM-SHA-(256|512)$/;

/** Whether the flags of `kafka-configs.sh` set or remove passwords. Users can have quotas as well. */
export function isAboutPasswords(argv: readonly string[]): boolean {
  return argv.some((word) => /^(--(add|delete)-config=)?([^[]*,)?\s*SCRAM-SHA-/.test(word));
}

/** Sets and removes passwords, with the output of Kafka's tool. */
export async function runForPasswords(argv: readonly string[]): Promise<number> {
  const { values } = parseFlags(flags, argv);
  const user = values.user ?? (values['entity-type'] === 'users' ? values['entity-name'] : undefined);
  if (!values.alter || user === undefined) {
    throw new UsageError('passwords need --alter --entity-type users --entity-name <name>');
  }
  const changes = [
    ...values['add-config'].flatMap((text) => passwordsIn(user, text)),
    ...values['delete-config']
      .flatMap((text) => text.split(','))
      .map((name) => ({ user, mechanism: mechanismOf(name) })),
  ];
  const { zookeeper, 'bootstrap-server': servers } = values;
  if (zookeeper !== undefined && servers === undefined && values['delete-config'].length === 0) {
    await addAtCoordinators(zookeeper, values['zk-tls-config-file'], changes);
  } else
    await withClient(values, {}, async (client) => await client.admin().alterUserScramCredentials(changes).orThrow());
  process.stdout.write(`Completed updating config for user ${user}.\n`);
  return 0;
}

/** With `--zookeeper`, Kafka's tool needs no broker. Tutorials create the first user that way. */
async function addAtCoordinators(
  connect: string,
  tlsFile: string | undefined,
  changes: readonly ScramCredentialAlteration[],
): Promise<void> {
  const [{ addUser, parseBrokerConfig }, { createNodeRuntime }, { coordinatorsIn, coordinatorTlsSettings }] =
    await Promise.all([import('@naru/broker'), import('@naru/runtime/node'), import('../broker-discovery.ts')]);
  const tls = coordinatorTlsSettings(tlsFile);
  const config = parseBrokerConfig({
    'broker.id': 0,
    'coordinator.connect': coordinatorsIn(connect),
    ...(tls === undefined ? {} : { ...tls, 'coordinator.security.protocol': 'SSL' }),
  });
  for (const { user, password = '', ...credential } of changes) {
    await addUser(createNodeRuntime(), config, { ...credential, name: user, password });
  }
}

function passwordsIn(user: string, text: string): ScramCredentialAlteration[] {
  return text.split(/(?<=\])\s*,\s*/).map((setting) => {
    const [, name = '', fields] = /^\s*([^=]+)=\[(.*)\]\s*$/s.exec(setting) ?? [];
    const mechanism = mechanismOf(name === '' ? setting : name);
    const { password, iterations } = scramText(mechanism, fields ?? '');
    return { user, mechanism, password, iterations };
  });
}

function mechanismOf(text: string): ScramCredentialAlteration['mechanism'] {
  const name = text.trim();
  if (scramName.test(name)) return name as ScramCredentialAlteration['mechanism'];
  // The text may contain a password.
  const known = 'SCRAM-SHA-256=[password=…] and SCRAM-SHA-512=[password=…]';
  throw new UsageError(`passwords must be set separately, as ${known}; change quotas with a separate command`);
}

/** Prints the mechanisms with which a user can authenticate. Without a name, prints them for all users. */
export async function describePasswords(admin: Admin, user: string | undefined): Promise<void> {
  for (const one of await admin.describeUserScramCredentials(user === undefined ? [] : [user])) {
    const found = one.credentials.map(({ mechanism, iterations }) => `${mechanism}=iterations=${iterations}`);
    if (found.length === 0) continue;
    const line = `SCRAM credential configs for user-principal '${one.user}' are ${found.join(', ')}`;
    process.stdout.write(`${line}\n`);
  }
}
