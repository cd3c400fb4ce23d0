import { CoordinatorError } from '@naru/coordinator-client';
import { errorCodes } from '@naru/kafka-protocol';
import { type backup, backupMethods } from '@naru/rpc';
import { ObjectStoreError } from '@naru/runtime';
import type { BackupAdministration } from '../../backup/administration.ts';
import { topicOfProblem } from '../../backup/backup-context.ts';
import { MoveUnderWay } from '../../backup/move.ts';
import { BackupRefusal } from '../../backup/settings.ts';
import { type Refusal, refuse } from '../../controller/core/refusal.ts';
import type { BackupState } from '../../metadata/backup-state.ts';
import { Access, theCluster } from '../authorization/access.ts';
import { wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi, type Handler } from '../define-api.ts';
import { largeCost } from '../limits/request-costs.ts';

/** Choosing the store gives access to all records. A user with this permission can already grant any other. */
const alterCluster = [need('alter', 'cluster')];

export const enableBackupApi = defineApi(backupMethods.enableBackup, {
  cost: largeCost,
  rule: wholeRequest(alterCluster, () => theCluster, refused),
  handle: handler((admin, request) => admin.enable(request)),
  // A URL that was not accepted may contain a secret.
  audit: ({ intervalMs, retainedPoints, excludedTopics }, { errorCode, status }) => [
    { url: status?.url, intervalMs, retainedPoints, excludedTopics, errorCode },
  ],
});

export const disableBackupApi = defineApi(backupMethods.disableBackup, {
  cost: largeCost,
  rule: wholeRequest(alterCluster, () => theCluster, refused),
  handle: handler((admin) => admin.disable()),
  audit: (_, { errorCode }) => [{ errorCode }],
});

export const requestBackupPointApi = defineApi(backupMethods.requestBackupPoint, {
  cost: largeCost,
  rule: wholeRequest(alterCluster, () => theCluster, refused),
  handle: handler((admin) => admin.requestPoint()),
  audit: (_, { errorCode }) => [{ errorCode }],
});

export const resumeBackupApi = defineApi(backupMethods.resumeBackup, {
  cost: largeCost,
  rule: wholeRequest(alterCluster, () => theCluster, refused),
  handle: handler((admin, request) => admin.resume(request)),
  audit: ({ force }, { errorCode }) => [{ force, errorCode }],
});

export const moveBackupApi = defineApi(backupMethods.moveBackup, {
  cost: largeCost,
  rule: wholeRequest(alterCluster, () => theCluster, refused),
  handle: handler((admin, request) => admin.move(request)),
  audit: ({ skipDamaged }, { errorCode, status }) => [{ url: status?.url, skipDamaged, errorCode }],
});

export const holdBackupPointApi = defineApi(backupMethods.holdBackupPoint, {
  cost: largeCost,
  rule: wholeRequest(alterCluster, () => theCluster, refused),
  handle: handler((admin, { round }) => admin.hold(round)),
  audit: ({ round }, { errorCode }) => [{ round, errorCode }],
});

export const giveUpBackupPointApi = defineApi(backupMethods.giveUpBackupPoint, {
  cost: largeCost,
  rule: wholeRequest(alterCluster, () => theCluster, refused),
  handle: handler((admin, { round }) => admin.giveUp(round)),
  audit: ({ round }, { errorCode }) => [{ round, errorCode }],
});

export const describeBackupApi = defineApi(backupMethods.describeBackup, {
  cost: largeCost,
  rule: wholeRequest([need('describe', 'cluster')], () => theCluster, refused),
  handle: handler((admin) => admin.describe()),
  audit: 'none',
});

function handler<Request>(
  work: (admin: BackupAdministration, request: Request) => Promise<BackupState | undefined>,
): Handler<Request, backup.BackupResponse, never> {
  return async ({ backup: admin, authorizer }, request, caller) => {
    try {
      const { status, heldPoints } = await admin.statusAfter(work(admin, request));
      const visible = status && visibleTo(new Access(authorizer, caller), status);
      return { errorCode: errorCodes.NONE, errorMessage: '', status: visible, heldPoints, progress: undefined };
    } catch (error) {
      return { ...refused(refusalOf(error)), progress: error instanceof MoveUnderWay ? error.progress : undefined };
    }
  };
}

function visibleTo(access: Access, status: backup.BackupStatus): backup.BackupStatus {
  const isVisible = (topic: string): boolean => access.allows('describe', 'topic', topic.replace(/\*$/, ''));
  const topic = topicOfProblem(status.problem);
  const problem = topic === undefined || isVisible(topic) ? status.problem : 'a partition is not saved';
  return { ...status, problem, excludedTopics: status.excludedTopics.filter(isVisible) };
}

function refusalOf(error: unknown): Refusal {
  if (error instanceof BackupRefusal) return refuse(error.code, error.message);
  if (error instanceof ObjectStoreError) return refuse('INVALID_CONFIG', `The store cannot be used: ${error.message}.`);
  if (error instanceof CoordinatorError)
    return refuse('REQUEST_TIMED_OUT', `The coordinators did not confirm the change: ${error.message}.`);
  throw error;
}

function refused({ error, message }: Refusal): backup.BackupResponse {
  return {
    errorCode: errorCodes[error],
    errorMessage: message,
    status: undefined,
    heldPoints: [],
    progress: undefined,
  };
}
