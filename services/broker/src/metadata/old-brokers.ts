/**
 * Keeps brokers before release 0.9.0 out of the cluster, because they could expose aborted records or delete retained
 * ones. Only their registrations come without a location that names the session. A coordinator of this release rejects
 * such a registration, but may have stored it earlier, and one of 0.9 accepts it.
 */
import type { CoordinatorSession, WriteOperation } from '@naru/coordinator-client';
import type { Logger } from '@naru/observability';
import { isCoordinatorError } from './coordinator-errors.ts';
import type { MetadataImage } from './metadata-image.ts';
import { RegistrationError, readable } from './registration.ts';
import { decodeClaimSession } from './znode-codecs.ts';
import { paths } from './znode-paths.ts';

/** Fails with `old-brokers` while another broker has such a registration. A starting broker must wait for that. */
export async function refuseOldBrokers(session: CoordinatorSession, ownId: number): Promise<void> {
  const ids = ((await session.getChildren(paths.brokerIds)) ?? []).map(Number).filter((id) => id !== ownId);
  const found = await Promise.all(ids.map(async (id) => ((await isOld(session, id)) ? [id] : [])));
  const old = found.flat().sort((a, b) => a - b);
  if (old.length === 0) return;
  throw new RegistrationError(
    'old-brokers',
    `a release before 0.9.0 is registered as broker ${old.join(', ')}; upgrade every broker to 0.9.1 first, or ` +
      'stop the whole cluster and then upgrade it (the registration of a killed broker ends with its session)',
  );
}

async function isOld(session: CoordinatorSession, id: number): Promise<boolean> {
  const path = paths.brokerLocation(id);
  const [registration, location] = await Promise.all([session.exists(paths.broker(id)), session.getData(path)]);
  if (registration === undefined) return false;
  if (location === undefined || location.stat.mzxid < registration.czxid) return true;
  return readable(() => decodeClaimSession(path, location.data)) === undefined;
}

/**
 * Removes such registrations from a cluster that this broker has joined. Must see each image before the controller and
 * the leaders: their writes check the registration, and follow this one in the session, so none gives it a role.
 */
export function expelOldBrokers(session: CoordinatorSession, image: MetadataImage, logger: Logger): void {
  for (const { id, epoch } of image.brokers.values()) {
    if ((image.locations.get(id)?.claimZxid ?? 0) >= epoch) continue;
    // After a failed check, a new image follows.
    const operations: WriteOperation[] = [
      { kind: 'check', path: paths.broker(id), czxid: epoch },
      { kind: 'delete', path: paths.broker(id) },
      { kind: 'check', path: paths.controllerEpoch, version: image.controllerEpochVersion },
      ...(image.controllerId === id ? [{ kind: 'delete', path: paths.controller } as const] : []),
    ];
    const write = (): Promise<void> =>
      session.write(operations).then(
        () => logger.error({ broker: id }, 'removed a broker of a release before 0.9.0; upgrade and restart it'),
        (error: unknown) => {
          if (!isCoordinatorError(error)) throw error;
          return error.code === 'connection-loss' ? write() : undefined;
        },
      );
    void write();
  }
}
