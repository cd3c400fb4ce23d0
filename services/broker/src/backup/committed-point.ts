import { peerMethods } from '@naru/rpc';
import { isPointLost, parsePointName, pointsFolder } from '../backup-core/keys.ts';
import { asLoss, type Loss, newPartitions } from '../backup-core/point-partitions.ts';
import { recordLostPoint } from '../backup-core/transitions.ts';
import type { BackupState } from '../metadata/backup-state.ts';
import type { BackupContext } from './backup-context.ts';
import { askEach } from './cut.ts';
import type { Parent } from './rebuilt-point.ts';
import { probeTimeoutMs } from './timing.ts';

/** Loads the committed point. If it is lost, calls `onLoss`, and returns what stands in for it. */
export async function committedPoint(
  context: BackupContext,
  state: BackupState,
  onLoss = (loss: Loss): Promise<void> => recordLoss(context, state, loss),
): Promise<Parent & { readonly isLost: boolean }> {
  const { storeOf, points, publisher } = context;
  const [store, header] = [storeOf(state), parsePointName(state.point ?? '')];
  const loaded = header === undefined ? newPartitions() : await points.load(store, header.name).catch(asLoss);
  if (!(loaded instanceof Error)) return { header, partitions: loaded, isLost: false };
  await onLoss(loaded);
  return { ...(await points.rebuild({ store, state, image: publisher.image })), isLost: true };
}

/** Throws if another broker has the missing point, because this one then has a wrong or outdated store. */
async function recordLoss(context: BackupContext, state: BackupState, { code, message }: Loss): Promise<void> {
  const { publisher, peers, znode, logger, brokerId } = context;
  const { url, id: backupId, point = '' } = state;
  const others = code === 'missing' ? [...publisher.image.brokers.keys()].filter((id) => id !== brokerId) : [];
  const request = { url, backupId, key: pointsFolder + point, hash: parsePointName(point)?.hash ?? '' };
  const readers = await askEach(others, (id) => peers.call(id, peerMethods.probeBackup, request, probeTimeoutMs));
  if (readers.size > 0) throw new Error(`${message}, but other brokers read it; check the store of broker ${brokerId}`);
  if (isPointLost(state)) return;
  await znode.update((current) => {
    if (current?.url !== url || current.point !== point) throw new Error('the point was superseded');
    return recordLostPoint(current, code);
  });
  logger.error({ cause: message }, 'the latest restore point is unusable, and the next round replaces it');
}
