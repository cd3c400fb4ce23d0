import { errorCodes } from '@naru/kafka-protocol';
import { type backup, backupMethods, type UnaryMethod } from '@naru/rpc';
import { type Target, toAnyBroker } from '../../cluster/broker-calls.ts';
import type { KafkaError } from '../../errors.ts';
import { isCount, mustBe } from '../../usage.ts';
import type { AdminCallOptions } from '../admin-options.ts';
import { partsOf } from '../admin-parts.ts';
import type { BackupMoveOptions, BackupSettings, BackupStatus } from '../backup-results.ts';
import { toError } from '../conversions.ts';
import { applies, type DeclaredCall, reads } from '../declared-call.ts';

/** The calls of `Admin` for the continuous backup of a Naru cluster. */
export abstract class BackupCalls {
  /** Checks the store from every broker, and enables the backup or changes its settings. */
  async enableBackup(settings: BackupSettings, options: BackupMoveOptions = {}): Promise<BackupStatus> {
    const { url = '', intervalMs = 0, retainedPoints = 0, objectBytes = 0, excludedTopics } = settings ?? {};
    const areNumbersValid = [intervalMs, retainedPoints, objectBytes].every(isCount);
    mustBe(
      typeof settings === 'object' && typeof url === 'string' && areNumbersValid && Array.isArray(excludedTopics ?? []),
      "enableBackup takes settings: enableBackup({ url: 's3://bucket/prefix', intervalMs: 300_000 })",
    );
    const exclusions = {
      excludedTopics: [...(excludedTopics ?? [])],
      replacesExclusions: excludedTopics !== undefined,
    };
    const request = { url, intervalMs, retainedPoints, objectBytes, ...exclusions };
    const method = backupMethods.enableBackup;
    // Of two attempts that create a backup at the same time, the second is refused. A third continues that backup.
    const recover: Recovery = (ask) => ask(method, request);
    return send(this, { ...applies('enableBackup'), recover }, method, request, options) as Promise<BackupStatus>;
  }

  /** Stops saving and expiring points. Nothing is removed from the store. */
  async disableBackup(options: AdminCallOptions = {}): Promise<void> {
    await send(this, applies('disableBackup'), backupMethods.disableBackup, {}, options);
  }

  /** Returns undefined if the cluster has never had a backup. */
  describeBackup(options: AdminCallOptions = {}): Promise<BackupStatus | undefined> {
    return send(this, reads('describeBackup'), backupMethods.describeBackup, {}, options);
  }

  /**
   * Asks for a point without waiting for it. The point is saved when `lastComplete.round` has reached the
   * `requestedRound` of this result.
   */
  requestBackupPoint(options: AdminCallOptions = {}): Promise<BackupStatus> {
    return send(
      this,
      applies('requestBackupPoint'),
      backupMethods.requestBackupPoint,
      {},
      options,
    ) as Promise<BackupStatus>;
  }

  /** Takes over a suspended backup. Without `force`, it fails while another cluster still saves points there. */
  resumeBackup(options: AdminCallOptions & { readonly force?: boolean | undefined } = {}): Promise<BackupStatus> {
    const request = { force: options?.force === true };
    return send(this, applies('resumeBackup'), backupMethods.resumeBackup, request, options) as Promise<BackupStatus>;
  }

  /**
   * Copies the backup to another store, checks every object, and continues there. A restored cluster becomes
   * independent of the original's store. `skipDamaged` gives up the records of objects that neither store has.
   */
  async moveBackup(
    url: string,
    options: BackupMoveOptions & { readonly skipDamaged?: boolean | undefined } = {},
  ): Promise<BackupStatus> {
    mustBe(typeof url === 'string', "moveBackup takes a URL: moveBackup('s3://bucket/prefix')");
    const request = { url, skipDamaged: options?.skipDamaged === true };
    return send(this, applies('moveBackup'), backupMethods.moveBackup, request, options) as Promise<BackupStatus>;
  }

  /** Exempts a point from expiry, for example while a restored cluster reads its tiered topics from it. */
  async holdBackupPoint(round: number, options: AdminCallOptions = {}): Promise<BackupStatus> {
    mustBe(isCount(round), 'holdBackupPoint takes the number of a point: holdBackupPoint(412)');
    return send(
      this,
      applies('holdBackupPoint'),
      backupMethods.holdBackupPoint,
      { round },
      options,
    ) as Promise<BackupStatus>;
  }

  /** Lets a held point expire. The records that only it has are then lost. */
  async giveUpBackupPoint(round: number, options: AdminCallOptions = {}): Promise<BackupStatus> {
    mustBe(isCount(round), 'giveUpBackupPoint takes the number of a point: giveUpBackupPoint(412)');
    const method = backupMethods.giveUpBackupPoint;
    const recover: Recovery = async (ask, refusal) => {
      const response = await ask(backupMethods.describeBackup, {});
      const { status, heldPoints } = response;
      if (!status || status.state === 'suspended' || heldPoints.some((point) => point.round === round)) throw refusal;
      return response;
    };
    return send(
      this,
      { ...applies('giveUpBackupPoint'), recover },
      method,
      { round },
      options,
    ) as Promise<BackupStatus>;
  }
}

type Ask = <Request>(
  method: UnaryMethod<Request, backup.BackupResponse>,
  request: Request,
) => Promise<backup.BackupResponse>;

/** Handles a refusal that an earlier attempt of the same call may have caused. */
type Recovery = (ask: Ask, refusal: KafkaError) => Promise<backup.BackupResponse>;

async function send<Request>(
  admin: BackupCalls,
  { recover, ...call }: DeclaredCall & { readonly recover?: Recovery },
  method: UnaryMethod<Request, backup.BackupResponse>,
  request: Request,
  options: BackupMoveOptions,
): Promise<BackupStatus | undefined> {
  const { calls, cluster } = partsOf(admin);
  let target = toAnyBroker;
  let isOutcomeUnknown = false;
  for (;;) {
    const { status, heldPoints, progress } = await calls.run(call, options, (limit) => {
      const ask: Ask = (...methodAndRequest) =>
        cluster.calls.send(target, ...methodAndRequest, {
          deadlineMs: limit.deadlineMs(),
          check: (response) => (response.progress ? undefined : toError(response.errorCode, response.errorMessage)),
          onUnknownOutcome: () => {
            isOutcomeUnknown = true;
          },
        });
      return ask(method, request).catch((error: KafkaError) => {
        if (recover && isOutcomeUnknown && error.code === errorCodes.INVALID_REQUEST) return recover(ask, error);
        throw error;
      });
    });
    if (progress === undefined) return status && heldPoints.length > 0 ? { ...status, heldPoints } : status;
    target = toMover(progress.brokerId);
    options?.onProgress?.(progress);
  }
}

/** Selects the broker that copies the backup, or a substitute if that broker has left the cluster. */
function toMover(id: number): Target {
  return ({ brokers }) => brokers.get(id) ?? brokers.get(Math.min(...brokers.keys()));
}
