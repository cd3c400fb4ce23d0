import { type CoordinatorSession, openSession } from '@naru/coordinator-client';
import {
  isScramMechanism,
  saltPassword,
  scramIterations,
  scramKeys,
  scramMechanismNames,
  scramSaltBytes,
} from '@naru/kafka-protocol';
import { silentLogger } from '@naru/observability';
import type { Runtime } from '@naru/runtime';
import type { BrokerConfig } from '../config/broker-config.ts';
import { userNameProblem } from '../controller/core/user-name.ts';
import { isCoordinatorError } from '../metadata/coordinator-errors.ts';
import { createIfMissing, ensureTree } from '../metadata/registration.ts';
import { encodeUserSecret, formatCredential } from '../metadata/user-image.ts';
import { decodeConfig, encodeConfig } from '../metadata/znode-codecs.ts';
import { paths } from '../metadata/znode-paths.ts';
import { coordinatorAccessOf } from './coordinator-runtime.ts';

const connectTimeoutMs = 10_000;
const secretBytes = 32;

export interface NewUser {
  readonly name: string;
  readonly password: string;
  readonly mechanism: string;
  /** Default: 4,096. */
  readonly iterations?: number | undefined;
  /** Default: random bytes. */
  readonly salt?: Uint8Array;
  /** The result of salting the password, which then is not needed. */
  readonly saltedPassword?: Uint8Array;
}

/**
 * Writes a user's credentials to the coordinators' tree without a broker, because the first user must exist before any
 * client can authenticate. Throws a `RangeError` for an invalid user.
 */
export async function addUser(runtime: Runtime, config: BrokerConfig, user: NewUser): Promise<void> {
  await writeCredentials(runtime, config, [credentialOf(runtime, user)], 'replace');
}

/** A salted credential, in the form in which the coordinators store it. */
export interface Credential {
  readonly name: string;
  readonly mechanism: string;
  readonly value: string;
}

export async function writeCredentials(
  runtime: Runtime,
  config: BrokerConfig,
  credentials: readonly Credential[],
  ifExists: 'replace' | 'keep',
): Promise<void> {
  // A starting node waits for the other coordinators as long as necessary.
  const options = { servers: config['coordinator.connect'], ...(ifExists === 'replace' && { connectTimeoutMs }) };
  const { coordinatorRuntime } = coordinatorAccessOf(runtime, config, silentLogger);
  const session = await openSession(coordinatorRuntime, options, silentLogger);
  try {
    await ensureTree(session);
    await createIfMissing(session, paths.userSecret, encodeUserSecret(runtime.random.nextBytes(secretBytes)));
    for (const credential of credentials) await setUser(session, credential, ifExists);
  } finally {
    await session.close();
  }
}

/** Throws a `RangeError` for an invalid user. */
export function credentialOf(
  runtime: Runtime,
  { name, password, mechanism, iterations = scramIterations.min, salt, saltedPassword }: NewUser,
): Credential {
  const { min, max } = scramIterations;
  if (!isScramMechanism(mechanism))
    throw new RangeError(`there is no ${mechanism}, only ${scramMechanismNames.join(', ')}`);
  if (name === '' || !name.isWellFormed() || name.includes('\0')) throw new RangeError('the user needs a name');
  if (password === '' && saltedPassword === undefined) throw new RangeError(`user ${name} needs a password`);
  if (!(iterations >= min && iterations <= max)) throw new RangeError(`iterations must be from ${min} to ${max}`);
  const salted = { salt: salt ?? runtime.random.nextBytes(scramSaltBytes), iterations };
  const value = formatCredential({
    ...scramKeys(mechanism, saltedPassword ?? saltPassword(mechanism, password, salted)),
    ...salted,
  });
  return { name, mechanism, value };
}

async function setUser(
  session: CoordinatorSession,
  { name, mechanism, value }: Credential,
  ifExists: 'replace' | 'keep',
): Promise<void> {
  const path = paths.user(name);
  for (;;) {
    const existing = await session.getData(path);
    const problem = ifExists === 'replace' && userNameProblem(name, { has: () => existing !== undefined });
    if (problem) throw new RangeError(problem);
    const config = new Map(existing === undefined ? [] : decodeConfig(path, existing.data));
    if (ifExists === 'keep' && config.has(mechanism)) return;
    const data = encodeConfig(config.set(mechanism, value));
    const version = existing?.stat.version;
    try {
      await session.write([
        version === undefined ? { kind: 'create', path, data } : { kind: 'set-data', path, data, version },
      ]);
      return;
    } catch (error) {
      // The nodes of a new cluster add the same users at the same time.
      if (!isCoordinatorError(error, 'node-exists') && !isCoordinatorError(error, 'bad-version')) throw error;
    }
  }
}
