/** The actions that control the backup of a running cluster. */
import { mkdirSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { describePoint } from '@naru/broker';
import type { Admin, BackupMoveOptions, BackupStatus } from '@naru/client';
import { ignoreInGit } from '@naru/runtime/node';
import { durationText, parseDuration } from '@naru/runtime/units';
import { CommandError } from '../command.ts';
import { withClient } from '../connection.ts';
import { remark, UsageError, wholeNumber } from '../flags.ts';
import { bytesText } from '../reassign/rebalance-text.ts';
import { tableLines } from '../table.ts';
import { excludedTopics, type Values } from './flags.ts';
import { print, progressLines } from './reporting.ts';
import { defaultDirectory, storeUrlOf } from './store.ts';

const pollMs = 200;
/** Longer than a request to the store may take, so that the brokers can name the cause of a failure. */
const probeTimeoutMs = 90_000;
const notEnabled = "This cluster has no backup. 'naru backup enable' starts one.";

function withAdmin(values: Values, work: (admin: Admin) => Promise<void>): Promise<void> {
  return withClient(values, {}, (client) => work(client.admin()));
}

export function enable(values: Values, given: string | undefined): Promise<void> {
  const { interval, keep } = values;
  const intervalMs = interval === undefined ? undefined : parseDuration(interval);
  if (interval !== undefined && !intervalMs)
    throw new UsageError(`--interval must be like 30s, 5m or 1h, not '${interval}'`);
  const retainedPoints = keep === undefined ? undefined : wholeNumber('keep', keep, 1, 2 ** 31 - 1);
  const givenUrl = given === undefined ? undefined : storeUrlOf(given);
  return withAdmin(values, async (admin) => {
    const before = await admin.describeBackup();
    const url = givenUrl ?? before?.url ?? (await prepareDefault(admin));
    const settings = { url, intervalMs, retainedPoints, excludedTopics: excludedTopics(values) };
    if (before !== undefined && retainedPoints !== undefined && retainedPoints < before.retainedPoints)
      remark(
        `Deleting the scheduled points before the last ${retainedPoints}; up to ${before.retainedPoints} were kept.`,
      );
    const after = await admin.enableBackup(settings, moveOptions());
    const isSame = before?.state === after.state && settingRows(before).join() === settingRows(after).join();
    print(isSame ? 'The backup is already enabled with these settings.' : 'The backup is enabled.');
    printStatus(after);
  });
}

async function prepareDefault(admin: Admin): Promise<string> {
  const { brokers } = await admin.describeCluster();
  if (!brokers.every(({ host }) => /^(localhost|127\.[\d.]+|::1)$/.test(host))) {
    throw new UsageError('the URL is missing: give s3://BUCKET/PREFIX, or a directory that all brokers have mounted');
  }
  mkdirSync(defaultDirectory, { recursive: true, mode: 0o700 });
  ignoreInGit(defaultDirectory, ['*']);
  return storeUrlOf(defaultDirectory);
}

export function disable(values: Values): Promise<void> {
  return withAdmin(values, async (admin) => {
    await admin.disableBackup();
    print('The backup is disabled. Its points stay in the store, and no longer expire.');
  });
}

export function status(values: Values): Promise<void> {
  return withAdmin(values, async (admin) => {
    const current = await admin.describeBackup();
    if (values.json) print(JSON.stringify(current ?? { state: 'none' }));
    else if (current === undefined) print(notEnabled);
    else printStatus(current);
  });
}

export function now(values: Values): Promise<void> {
  return withAdmin(values, async (admin) => {
    const { requestedRound } = await admin.requestBackupPoint();
    const progress = progressLines();
    for (; ; await delay(pollMs)) {
      const current = await admin.describeBackup();
      // Any broker may respond, and its metadata may not have the request yet.
      if (current === undefined || current.requestedRound < requestedRound) continue;
      const { lastComplete, state, problem, round, endedRound } = current;
      if (lastComplete && lastComplete.round >= requestedRound) return print(`Saved ${describePoint(lastComplete)}.`);
      if (state !== 'active' || endedRound >= current.requestedRound) {
        throw new CommandError(`no complete point was saved: ${problem || `the backup is ${state}`}`);
      }
      progress(() => (round > endedRound ? `Saving point ${round}.` : 'Waiting for the next round.'));
    }
  });
}

export function resume(values: Values): Promise<void> {
  return withAdmin(values, async (admin) => {
    const resumed = await admin.resumeBackup({ force: values.force, timeoutMs: probeTimeoutMs });
    print('This cluster now saves its points in the backup.');
    printStatus(resumed);
  });
}

export function move(values: Values, given: string | undefined): Promise<void> {
  if (given === undefined) throw new UsageError('the URL of the new store is missing');
  const url = storeUrlOf(given);
  return withAdmin(values, async (admin) => {
    const moved = await admin.moveBackup(url, { ...moveOptions(), skipDamaged: values['skip-damaged'] });
    print('This cluster now uses only the store below. The move has deleted nothing from the previous one.');
    printStatus(moved);
  });
}

function moveOptions(): BackupMoveOptions {
  const progress = progressLines();
  return {
    timeoutMs: probeTimeoutMs,
    onProgress: ({ checkedObjects, copiedBytes }) =>
      progress(() => `Checked ${checkedObjects} objects, and copied ${bytesText(copiedBytes)}.`),
  };
}

export function hold(values: Values): Promise<void> {
  const round = roundOf(values);
  return withAdmin(values, async (admin) => printStatus(await admin.holdBackupPoint(round)));
}

export function giveUp(values: Values): Promise<void> {
  const round = roundOf(values);
  return withAdmin(values, async (admin) => {
    const after = await admin.giveUpBackupPoint(round);
    print(`Point ${round} now expires like any other, with the records that only it has.`);
    printStatus(after);
  });
}

function roundOf({ point }: Values): number {
  if (point === undefined) throw new UsageError('missing required flag --point');
  return wholeNumber('point', point, 0);
}

function settingRows({ url, backupId, intervalMs, retainedPoints, excludedTopics }: BackupStatus): string[][] {
  return [
    ['Store:', url],
    ['Backup:', backupId],
    ['Schedule:', `a point every ${durationText(intervalMs)}; the last ${retainedPoints} are kept`],
    ['Excluded:', excludedTopics.join(', ')],
  ];
}

function printStatus(current: BackupStatus): void {
  const { state, problem, lastComplete, ageMs, heldPoints = [] } = current;
  const last = lastComplete ? `${describePoint(lastComplete)}, ${durationText(ageMs)} ago` : 'none yet';
  const rows = [['State:', state], ['Problem:', problem], ['Last complete:', last], ...settingRows(current)];
  rows.push(...heldPoints.map((point) => ['Held:', describePoint(point)]));
  const filled = rows.filter(([, text]) => text !== '');
  for (const line of tableLines(filled, ' ')) print(line.trimEnd());
  if (heldPoints.length === 0) return;
  print("Held points do not expire, because they may have the only copy of another cluster's records.");
  print("'naru backup give-up --point NUMBER' discards these records.");
}
