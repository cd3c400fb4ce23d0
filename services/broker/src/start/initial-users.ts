// The SCRAM users that are defined before a node starts: by `kafka-storage.sh format`, or by the environment.
import { join } from 'node:path';
import { ConfigError } from '@naru/config';
import { isScramMechanism } from '@naru/kafka-protocol';
import type { Runtime } from '@naru/runtime';
import type { BrokerConfig } from '../config/broker-config.ts';
import { userNameProblem } from '../controller/core/user-name.ts';
import { decodeCheckedJson, encodeCheckedJson } from '../log/files/checked-json.ts';
import { type Credential, credentialOf, type NewUser, writeCredentials } from './add-user.ts';

interface UsersFile {
  readonly version: 1;
  readonly credentials: readonly Credential[];
}

const fileOf = ({ dataDirectories }: BrokerConfig): string => join(dataDirectories[0] as string, 'initial-users.json');

/** Leaves salted credentials for the next start of the node. Throws a `RangeError` for an invalid user. */
export async function storeInitialUsers(
  runtime: Runtime,
  config: BrokerConfig,
  users: readonly NewUser[],
): Promise<void> {
  const problem = users.map(({ name }) => userNameProblem(name, new Set())).find(Boolean);
  if (problem !== undefined) throw new RangeError(problem);
  const credentials = [...users.map((user) => credentialOf(runtime, user)), ...(await storedUsers(runtime, config))];
  await runtime.disk.replaceFile(fileOf(config), encodeCheckedJson({ version: 1, credentials }));
}

/** An existing credential is kept, because its password may have been changed since. */
export async function addInitialUsers(runtime: Runtime, config: BrokerConfig): Promise<void> {
  const stored = await storedUsers(runtime, config);
  const mechanisms = new Set([...config.logins.values()].flatMap((login) => login.mechanisms.filter(isScramMechanism)));
  const ofEnvironment = [...(config.initialUsers ?? [])].flatMap(([name, password]) =>
    Array.from(mechanisms, (mechanism) => credentialOf(runtime, { name, password, mechanism })),
  );
  if (stored.length + ofEnvironment.length === 0) return;
  await writeCredentials(runtime, config, [...stored, ...ofEnvironment], 'keep');
  // A user who is deleted later must not return at the next start.
  if (stored.length > 0) await runtime.disk.replaceFile(fileOf(config), new Uint8Array());
}

async function storedUsers({ disk }: Runtime, config: BrokerConfig): Promise<readonly Credential[]> {
  const path = fileOf(config);
  // The broker reports a data directory that has failed, and starts with the others.
  if (config.ownCoordinator === undefined || !(await disk.stat(path).catch(() => undefined))) return [];
  const bytes = await disk.readFile(path);
  if (bytes.length === 0) return [];
  // A damaged credential must not reach the coordinators, from which every broker would read it.
  const file = decodeCheckedJson<UsersFile>(bytes, 1);
  if (file !== undefined) return file.credentials;
  throw new ConfigError('log.dirs', `${path} is damaged: delete it, and repeat 'kafka-storage.sh format --add-scram'`);
}
