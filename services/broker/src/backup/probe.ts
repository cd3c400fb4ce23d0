import { type backupRound, peerMethods } from '@naru/rpc';
import { type ObjectStore, ObjectStoreError, objectStoreOf, within } from '@naru/runtime';
import { BackupStore } from '../backup-core/backup-store.ts';
import { kindOf, pointsFolder } from '../backup-core/keys.ts';
import type { BackupState } from '../metadata/backup-state.ts';
import { type BackupContext, problemOf } from './backup-context.ts';
import type { Cut } from './cut.ts';
import { BackupRefusal } from './settings.ts';
import { probeTimeoutMs } from './timing.ts';

/** Proves that every registered broker can use the store, and that it is the same store. Throws `BackupRefusal`. */
export async function probeEverywhere(
  context: BackupContext,
  { url, id }: Pick<BackupState, 'url' | 'id'>,
): Promise<void> {
  const { peers, publisher } = context;
  const refuseFor = (brokerId: number) => (error: unknown) => {
    const hint = 'Every broker must reach the same store, with permission to put, get, list and delete.';
    throw new BackupRefusal('INVALID_CONFIG', `Broker ${brokerId} cannot use the store: ${problemOf(error)}. ${hint}`);
  };
  await withStore(context, url, async (store) => {
    await store.prepare();
    await new BackupStore(store, id).writeMarker(publisher.image.clusterId ?? '');
  }).catch(refuseFor(context.brokerId));
  const request = { url, backupId: id, key: '', hash: '' };
  await Promise.all(
    [...publisher.image.brokers.keys()].map((brokerId) =>
      peers.call(brokerId, peerMethods.probeBackup, request, probeTimeoutMs).catch(refuseFor(brokerId)),
    ),
  );
}

/** If the cluster has other hosts than the writer's, one of them must find the document in its store. */
export async function confirmElsewhere(
  { peers, publisher: { lastHosts } }: BackupContext,
  { url, id: backupId }: BackupState,
  { brokerIds, allBrokerIds }: Cut,
  { writerId, key, hash }: { readonly writerId: number; readonly key: string; readonly hash: string },
): Promise<void> {
  const isElsewhere = (id: number): boolean => lastHosts.get(id) !== lastHosts.get(writerId);
  if (!allBrokerIds.some(isElsewhere)) return;
  // The host of a broker that is absent since this one has started is unknown. Any second broker must then do.
  const knowsOtherHost = allBrokerIds.some((id) => lastHosts.has(id) && isElsewhere(id));
  let cause = `no broker of another host is available to read what broker ${writerId} has written`;
  for (const id of brokerIds.filter((each) => (knowsOtherHost ? isElsewhere(each) : each !== writerId))) {
    try {
      await peers.call(id, peerMethods.probeBackup, { url, backupId, key, hash }, probeTimeoutMs);
      return;
    } catch (error) {
      cause = `broker ${id} could not read what broker ${writerId} has written: ${problemOf(error)}`;
    }
  }
  throw new Error(cause);
}

/** Serves `ProbeBackup`. */
export async function probe(
  context: BackupContext,
  request: backupRound.ProbeBackupRequest,
): Promise<backupRound.ProbeBackupResponse> {
  if (request.key !== '') {
    const store = context.storeOf({ url: request.url, id: request.backupId });
    if (kindOf(request.key) === 'point') await context.points.load(store, request.key.slice(pointsFolder.length));
    else await store.verifyDocument(request.key, request.hash);
    return {};
  }
  await withStore(context, request.url, async (opened) => {
    const store = new BackupStore(opened, request.backupId);
    const key = `probe-${context.brokerId}`;
    await store.readMarker();
    await store.put(key, new Uint8Array(1));
    await store.listPoints();
    await store.delete(key);
  });
  return {};
}

/** An operator waits for the result, so the deadline is shorter than that of the store. */
export async function withStore(
  context: BackupContext,
  url: string,
  work: (store: ObjectStore) => Promise<void>,
): Promise<void> {
  const store = objectStoreOf(context.runtime, url);
  const timeoutMs = (2 * probeTimeoutMs) / 3;
  try {
    const isDone = await within(
      context,
      timeoutMs,
      work(store).then(() => true),
    );
    if (!isDone) throw new ObjectStoreError('unavailable', `${store.url} did not respond within ${timeoutMs} ms`);
  } finally {
    store.close();
  }
}
