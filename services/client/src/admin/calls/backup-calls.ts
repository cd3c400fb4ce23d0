import { type backup, backupMethods, type UnaryMethod } from '@naru/rpc';
import { toAnyBroker } from '../../cluster/broker-calls.ts';
import { isCount, mustBe } from '../../usage.ts';
import type { AdminCallOptions } from '../admin-options.ts';
import { partsOf } from '../admin-parts.ts';
import type { BackupSettings, BackupStatus } from '../backup-results.ts';
import { toError } from '../conversions.ts';

/** The calls of `Admin` for the continuous backup of a Naru cluster. */
export abstract class BackupCalls {
  /** Checks the store from every broker, and enables the backup or changes its settings. */
  async enableBackup(settings: BackupSettings, options: AdminCallOptions = {}): Promise<BackupStatus> {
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
    return send(this, 'enableBackup', backupMethods.enableBackup, request, options) as Promise<BackupStatus>;
  }

  /** Stops saving and expiring points. Nothing is removed from the store. */
  async disableBackup(options: AdminCallOptions = {}): Promise<void> {
    await send(this, 'disableBackup', backupMethods.disableBackup, {}, options);
  }

  /** Returns undefined if the cluster has never had a backup. */
  describeBackup(options: AdminCallOptions = {}): Promise<BackupStatus | undefined> {
    return send(this, 'describeBackup', backupMethods.describeBackup, {}, options);
  }

  /**
   * Asks for a point without waiting for it. The point is saved when `lastComplete.round` has reached the
   * `requestedRound` of this result.
   */
  requestBackupPoint(options: AdminCallOptions = {}): Promise<BackupStatus> {
    return send(this, 'requestBackupPoint', backupMethods.requestBackupPoint, {}, options) as Promise<BackupStatus>;
  }

  /** Takes over a suspended backup. Without `force`, it fails while another cluster still saves points there. */
  resumeBackup(options: AdminCallOptions & { readonly force?: boolean | undefined } = {}): Promise<BackupStatus> {
    const request = { force: options?.force === true };
    return send(this, 'resumeBackup', backupMethods.resumeBackup, request, options) as Promise<BackupStatus>;
  }
}

function send<Request>(
  admin: BackupCalls,
  name: string,
  method: UnaryMethod<Request, backup.BackupResponse>,
  request: Request,
  options: AdminCallOptions,
): Promise<BackupStatus | undefined> {
  const { calls, cluster } = partsOf(admin);
  return calls.run(name, options, async (limit) => {
    const { status } = await cluster.calls.send(toAnyBroker, method, request, {
      deadlineMs: limit.deadlineMs(),
      check: ({ errorCode, errorMessage }) => toError(errorCode, errorMessage),
    });
    return status;
  });
}
