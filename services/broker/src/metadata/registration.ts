import type { CoordinatorSession, WriteOperation, Znode, Zxid } from '@naru/coordinator-client';
import { type Random, randomUuid } from '@naru/runtime';
import { isCoordinatorError } from './coordinator-errors.ts';
import { formatEndpointUri } from './endpoint.ts';
import { supportedFeatures } from './features.ts';
import type { Member } from './partition-state.ts';
import {
  type BrokerRegistration,
  decodeBroker,
  decodeClusterId,
  decodeDirectory,
  encodeBroker,
  encodeClusterId,
  encodeDirectory,
  encodeLocation,
} from './znode-codecs.ts';
import { paths, rootPaths } from './znode-paths.ts';

/**
 * The maximum number of read and compare-and-set attempts for a registration. An attempt fails if the data changed
 * concurrently or the connection was lost.
 */
const attemptsMax = 10;

/** The broker cannot register. The operator must resolve `broker-id-taken`. */
export class RegistrationError extends Error {
  override readonly name = 'RegistrationError';
  readonly code: 'broker-id-taken' | 'contended';

  constructor(code: 'broker-id-taken' | 'contended', message: string) {
    super(message);
    this.code = code;
  }
}

/** The data with which a broker registers. */
export interface BrokerIdentity extends Omit<BrokerRegistration, 'stopping' | 'features'> {
  readonly brokerId: number;
}

/**
 * Creates the persistent parent znodes in one write, so that a new cluster waits for only one commit. Several brokers
 * can do this concurrently. An incomplete tree is completed.
 */
export async function ensureTree(session: CoordinatorSession): Promise<void> {
  const last = rootPaths.at(-1) as string;
  if ((await session.exists(last)) !== undefined) return;
  try {
    await session.write(rootPaths.map((path) => ({ kind: 'create', path, data: new Uint8Array() })));
  } catch (error) {
    if (!isCoordinatorError(error, 'node-exists', 'connection-loss')) throw error;
    if ((await session.exists(last)) !== undefined) return;
    for (const path of rootPaths) await createIfMissing(session, path, new Uint8Array());
  }
}

/** Returns the cluster id. The first broker creates it. */
export async function ensureClusterId(session: CoordinatorSession, random: Random, wanted?: string): Promise<string> {
  const existing = await session.getData(paths.clusterId);
  if (existing !== undefined) return decodeClusterId(existing.path, existing.data);
  await createIfMissing(session, paths.clusterId, encodeClusterId(wanted || randomUuid(random)));
  // Reads the id even after a successful write, because only one id is stored when several brokers start a cluster
  // concurrently.
  const created = await session.getData(paths.clusterId);
  if (created === undefined)
    throw new RegistrationError('contended', `${paths.clusterId} was removed while it was read`);
  return decodeClusterId(created.path, created.data);
}

export async function createIfMissing(session: CoordinatorSession, path: string, data: Uint8Array): Promise<void> {
  for (;;) {
    try {
      await session.write([{ kind: 'create', path, data }]);
      return;
    } catch (error) {
      if (isCoordinatorError(error, 'node-exists')) return;
      if (!isCoordinatorError(error, 'connection-loss')) throw error;
    }
  }
}

/**
 * Registers this incarnation and returns its broker epoch, which is the czxid of the registration. Fails with
 * `RegistrationError` or `CoordinatorError`.
 *
 * If the broker id is already registered, the outcome depends on the owner of the registration (row 26):
 * - This session: an earlier attempt succeeded, but its response was lost. The registration is valid.
 * - The same data directory: an earlier incarnation of this broker, which has certainly exited because this process
 *   holds the directory lock. Its registration is replaced immediately, with a check of the czxid. If that incarnation
 *   was the controller, `/controller` is also deleted, so that no broker waits for the old session to expire.
 * - Another data directory: two brokers have the same id, and this broker must not start.
 *
 * The same multi writes `/brokers/directories/N` if the directory is new. The mzxid of that znode is therefore the
 * first epoch of this directory, and earlier ISR memberships relied on a disk that no longer exists (R7).
 */
export async function registerBroker(session: CoordinatorSession, identity: BrokerIdentity): Promise<Zxid> {
  const { brokerId } = identity;
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const existing = await session.getData(paths.broker(brokerId));
    if (existing?.stat.ephemeralOwner === session.id) return existing.stat.czxid;
    const operations: WriteOperation[] = [];
    if (existing !== undefined) operations.push(...(await replaceRegistration(session, identity, existing)));
    operations.push({
      kind: 'create',
      path: paths.broker(brokerId),
      data: encodeBroker({ ...identity, stopping: false, features: supportedFeatures }),
      ephemeral: true,
    });
    const records = await Promise.all([directoryWrites(session, identity), locationWrites(session, identity)]);
    operations.push(...records.flat());
    try {
      return (await session.write(operations)).zxid;
    } catch (error) {
      // After a failed check the data has changed, and after a lost connection it may have changed, so it is read
      // again.
      if (!isCoordinatorError(error, 'bad-version', 'node-exists', 'no-node', 'connection-loss')) throw error;
    }
  }
  throw new RegistrationError(
    'contended',
    `the registration of broker ${brokerId} changed during each of ${attemptsMax} attempts to write it`,
  );
}

async function replaceRegistration(
  session: CoordinatorSession,
  identity: BrokerIdentity,
  existing: Znode,
): Promise<readonly WriteOperation[]> {
  const former = decodeBroker(existing.path, existing.data);
  if (former.directoryId !== identity.directoryId) {
    throw new RegistrationError(
      'broker-id-taken',
      `broker id ${identity.brokerId} is in use by a broker at ${former.endpoints.map(formatEndpointUri).join(',')} with another data directory; ` +
        'give this broker another broker.id, or stop the other broker first',
    );
  }
  const operations: WriteOperation[] = [
    { kind: 'check', path: existing.path, czxid: existing.stat.czxid },
    { kind: 'delete', path: existing.path },
  ];
  const controller = await session.getData(paths.controller);
  if (controller !== undefined && controller.stat.ephemeralOwner === existing.stat.ephemeralOwner) {
    operations.push({ kind: 'check', path: controller.path, czxid: controller.stat.czxid });
    operations.push({ kind: 'delete', path: controller.path });
  }
  return operations;
}

export async function directoryWrites(
  session: CoordinatorSession,
  identity: BrokerIdentity,
): Promise<readonly WriteOperation[]> {
  const path = paths.brokerDirectory(identity.brokerId);
  const data = encodeDirectory({ directoryId: identity.directoryId, features: supportedFeatures });
  const existing = await session.getData(path);
  if (existing === undefined) return [{ kind: 'create', path, data }];
  if (readDirectory(existing) === identity.directoryId) {
    return [{ kind: 'check', path, version: existing.stat.version }];
  }
  return [{ kind: 'set-data', path, data, version: existing.stat.version }];
}

/** The location has its own znode, because a write to that of the directory would make the directory appear new. */
async function locationWrites(
  session: CoordinatorSession,
  identity: BrokerIdentity,
): Promise<readonly WriteOperation[]> {
  const path = paths.brokerLocation(identity.brokerId);
  const kind = (await session.exists(path)) === undefined ? 'create' : 'set-data';
  return [{ kind, path, data: encodeLocation(identity) }];
}

/** An unreadable directory id is treated as a different directory, so earlier ISR memberships are not trusted. */
function readDirectory(node: Znode): string | undefined {
  try {
    return decodeDirectory(node.path, node.data).directoryId;
  } catch {
    return undefined;
  }
}

/**
 * Changes this incarnation's registration, for example to report a damaged replica. The controller also writes the
 * registration during a controlled shutdown, so `change` is applied to the current content. Returns false if this
 * incarnation is no longer registered.
 */
export async function updateRegistration(
  session: CoordinatorSession,
  self: Member,
  change: (registration: BrokerRegistration) => BrokerRegistration,
): Promise<boolean> {
  const path = paths.broker(self.brokerId);
  for (;;) {
    const node = await session.getData(path);
    if (node?.stat.czxid !== self.brokerEpoch) return false;
    const data = encodeBroker(change(decodeBroker(path, node.data)));
    if (Buffer.compare(data, node.data) === 0) return true;
    try {
      await session.write([
        { kind: 'check', path, czxid: self.brokerEpoch },
        { kind: 'set-data', path, data, version: node.stat.version },
      ]);
      return true;
    } catch (error) {
      if (!isCoordinatorError(error, 'bad-version', 'no-node', 'connection-loss')) throw error;
    }
  }
}
