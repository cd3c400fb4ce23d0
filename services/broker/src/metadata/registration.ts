import type { CoordinatorSession, WriteOperation, Znode, Zxid } from '@naru/coordinator-client';
import { type Random, randomUuid } from '@naru/runtime';
import type { BrokerProcess } from './broker-process.ts';
import { isCoordinatorError } from './coordinator-errors.ts';
import { formatEndpointUri } from './endpoint.ts';
import { supportedFeatures } from './features.ts';
import type { Member } from './partition-state.ts';
import {
  type BrokerRegistration,
  decodeBroker,
  decodeClaimSession,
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
/** A broker that returns to an older directory than these needs an unclean election to lead without another replica. */
const formerDirectoriesMax = 16;

/** The broker cannot register. The operator must resolve `broker-id-taken`. */
export class RegistrationError extends Error {
  override readonly name = 'RegistrationError';
  readonly code: 'broker-id-taken' | 'old-brokers' | 'contended';

  constructor(code: RegistrationError['code'], message: string) {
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

/** The process that registers. */
export interface Registrant {
  readonly process: BrokerProcess;
  /** Whether a broker with this id responds at the address of that registration, if it is not this broker's address. */
  readonly respondsElsewhere: (registration: BrokerRegistration) => Promise<boolean>;
}

/**
 * Registers this incarnation and returns its broker epoch, which is the czxid of the registration. Fails with
 * `RegistrationError` or `CoordinatorError`.
 *
 * If the broker id is already registered, the outcome depends on the owner of the registration (rows 26 and 122):
 * - This session: an earlier attempt succeeded, but its response was lost. The registration is valid.
 * - An earlier session of this process, or the predecessor of this process: the registration is replaced immediately,
 *   with a check of the czxid. If that incarnation was the controller, `/controller` is also deleted, so that no broker
 *   waits for the old session to expire.
 * - Any other process: two brokers have the same id, and this one must not register. See `refuseRival`.
 */
export async function registerBroker(
  session: CoordinatorSession,
  identity: BrokerIdentity,
  registrant: Registrant,
): Promise<Zxid> {
  const { brokerId } = identity;
  const { process } = registrant;
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const [existing, claim] = await Promise.all([
      session.getData(paths.broker(brokerId)),
      prepareClaim(session, identity, process),
    ]);
    if (existing?.stat.ephemeralOwner === session.id) return existing.stat.czxid;
    const operations: WriteOperation[] = [];
    if (existing !== undefined) {
      if (existing.stat.czxid !== claim.ownZxid) await refuseRival(identity, registrant, existing);
      operations.push(...(await removalOf(session, existing)));
    }
    const data = encodeBroker({ ...identity, ...process.epochs, stopping: false, features: supportedFeatures });
    operations.push({ kind: 'create', path: paths.broker(brokerId), data, ephemeral: true }, ...claim.writes);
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

/**
 * Throws unless the registration of another process may be that of this process's predecessor. The lock on the data
 * directory proves that a predecessor has exited, but a copy of the directory has the same id and its own lock. The
 * other process uses a copy if it has registered after this one, or if it still responds. Otherwise it loses its
 * registration, and notices that if it is alive.
 */
async function refuseRival(identity: BrokerIdentity, registrant: Registrant, existing: Znode): Promise<void> {
  const other = decodeBroker(existing.path, existing.data);
  const isSameId = other.directoryId === identity.directoryId;
  if (isSameId && !registrant.process.hasRegistered && !(await registrant.respondsElsewhere(other))) return;
  const reason = isSameId
    ? 'a copy of this data directory; stop one of the two brokers'
    : 'another data directory; give this broker another broker.id, or stop the other broker first';
  throw new RegistrationError(
    'broker-id-taken',
    `broker id ${identity.brokerId} is in use by a broker at ${other.endpoints.map(formatEndpointUri).join(',')} with ${reason}`,
  );
}

async function removalOf(session: CoordinatorSession, existing: Znode): Promise<readonly WriteOperation[]> {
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

/** The writes that accompany whatever gives a process a broker epoch: a registration, or a report after a restore. */
export interface Claim {
  readonly writes: readonly WriteOperation[];
  /** The zxid of the previous claim of this broker id, if this process has made it. */
  readonly ownZxid: Zxid | undefined;
}

/**
 * A claim writes `/brokers/directories/N` if the directory has changed. The mzxid of that znode is therefore the first
 * epoch since the change, and the znode lists the directories on which earlier ISR memberships rely (R7).
 *
 * Every claim writes `/brokers/locations/N`, which therefore names the last session that claimed this broker id. That
 * write fails if another process has made a claim since this call, so `process` learns of every other process.
 */
export async function prepareClaim(
  session: CoordinatorSession,
  identity: BrokerIdentity,
  process: BrokerProcess,
): Promise<Claim> {
  const path = paths.brokerLocation(identity.brokerId);
  const [last, directory] = await Promise.all([session.getData(path), directoryWrite(session, identity)]);
  const data = encodeLocation(identity, session.id);
  process.claimsThrough(session.id);
  if (last === undefined) return { writes: [directory, { kind: 'create', path, data }], ownZxid: undefined };
  const { mzxid, version } = last.stat;
  const lastSession = readable(() => decodeClaimSession(path, last.data));
  const isOwn = process.hasClaimed(mzxid, lastSession);
  if (!isOwn) process.otherRegistered(mzxid);
  return { writes: [directory, { kind: 'set-data', path, data, version }], ownZxid: isOwn ? mzxid : undefined };
}

async function directoryWrite(session: CoordinatorSession, identity: BrokerIdentity): Promise<WriteOperation> {
  const path = paths.brokerDirectory(identity.brokerId);
  const record = { directoryId: identity.directoryId, features: supportedFeatures };
  const existing = await session.getData(path);
  if (existing === undefined) return { kind: 'create', path, data: encodeDirectory(record) };
  const { version, mzxid } = existing.stat;
  const last = readable(() => decodeDirectory(path, existing.data));
  if (last?.directoryId === identity.directoryId) return { kind: 'check', path, version };
  const former = last && [...(last.former ?? []), { directoryId: last.directoryId, since: mzxid }];
  const data = encodeDirectory({ ...record, former: former?.slice(-formerDirectoriesMax) });
  return { kind: 'set-data', path, data, version };
}

/** An unreadable id is treated as that of another directory or process, so earlier ISR memberships are not trusted. */
export function readable<Value>(decode: () => Value): Value | undefined {
  try {
    return decode();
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
