import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { ConsumerRecord, TopicPartition } from '@naru/client';
import { lastingPath, removeWithRun } from '../../harness/guardian/run.ts';
import { keepLogs } from '../../harness/logs.ts';
import type { CheckList } from '../check-list.ts';
import { differences } from './compare.ts';
import { Copier, type CopierProgram } from './copier.ts';
import type { Fault, FaultTargets } from './faults.ts';
import { FaultyCluster } from './faulty-cluster.ts';
import { CopyProgress, NumberedInput, readAll } from './records.ts';

const [input, output, group] = ['input', 'output', 'copiers'];
const partitions = 4;
/** Records that must be copied during each fault, and again after it. */
const recordsEach = 100;
/** The first transaction waits for the clients to start, and for the internal topics. */
const startMsMax = 60_000;
/** The request timeout is 3 s, but the clients of Kafka Streams each retry a stopped broker many times in sequence. */
const patienceMs = 60_000;
const wholeMsMax = 60_000;

export interface CopyRun {
  readonly program: CopierProgram;
  readonly members: number;
  readonly faults: readonly Fault[];
  /** Further checks of the committed output. */
  readonly examine?: (output: readonly ConsumerRecord[], list: CheckList) => void;
}

interface Copying {
  readonly targets: FaultTargets;
  readonly written: NumberedInput;
  readonly progress: CopyProgress;
  readonly list: CheckList;
}

/**
 * Copies numbered records from topic to topic through all faults, and compares the topics. After a failure the logs of
 * all processes are kept.
 */
export async function copyThroughFaults(run: CopyRun, list: CheckList): Promise<void> {
  const directory = mkdtempSync(lastingPath('naru-transactions-'));
  const keep = removeWithRun(directory);
  if (process.env.NARU_CONFORMANCE_KEEP !== undefined) keep();
  await copyIn(directory, run, list).catch((error: Error) =>
    list.verdict('completes without an error', false, `${error.stack}`),
  );
  keep();
  const hasFailed = list.checks.some(({ outcome }) => outcome.kind === 'failed');
  if (hasFailed) keepLogs(directory, undefined, '**/{node.log*,*.txt}');
  if (hasFailed) console.error(`The logs of this run are in ${directory}`);
  else if (process.env.NARU_CONFORMANCE_KEEP === undefined) rmSync(directory, { recursive: true, force: true });
}

async function copyIn(parent: string, run: CopyRun, list: CheckList): Promise<void> {
  await using cluster = await FaultyCluster.start(parent);
  for (const topic of [input, output]) await cluster.createTopic(topic, partitions);
  const copiers = Array.from({ length: run.members }, (_, member) => {
    const transactionalId = `copier-${member}`;
    const directory = join(parent, transactionalId);
    mkdirSync(directory);
    return new Copier(run.program, { servers: cluster.servers, group, input, output, transactionalId, directory });
  });
  const progress = new CopyProgress(cluster.sdk, partitionsOf(output));
  const written = new NumberedInput(cluster.sdk, input, progress);
  try {
    for (const copier of copiers) copier.start();
    const copying: Copying = { targets: { cluster, copiers, output, group }, written, progress, list };
    await goThrough(run.faults, copying);
    await finish(copying);
  } finally {
    await Promise.all(copiers.map((copier) => copier.kill()));
    await progress.end();
  }
  await compareTopics(cluster, run, list);
}

/**
 * Stops at the first fault that the copy does not survive, because each later fault would also run into its timeout.
 */
async function goThrough(faults: readonly Fault[], copying: Copying): Promise<void> {
  const { progress, targets, list } = copying;
  const isCopying = await progress.reaches(recordsEach, startMsMax);
  list.verdict('copies in transactions', isCopying, outputOf(targets.copiers));
  if (!isCopying) return;
  for (const fault of faults) if (!(await survives(fault, copying))) return;
}

async function survives(fault: Fault, { targets, written, progress, list }: Copying): Promise<boolean> {
  const copiesOn = async (name: string): Promise<boolean> => {
    const target = written.next + recordsEach;
    progress.takeLongestPause();
    const isGood = await progress.reaches(target, patienceMs);
    const detail = `stops for ${patienceMs / 1_000} s after ${progress.next} of ${target} records; ${outputOf(targets.copiers)}`;
    const pause = `longest pause ${(progress.takeLongestPause() / 1_000).toFixed(1)} s`;
    list.verdict(name, isGood, detail, pause);
    return isGood;
  };
  const victim = await fault.begin(targets);
  const hasSurvived = await copiesOn(`continues to copy while ${fault.name}`);
  await fault.end(targets, victim);
  if (!hasSurvived || !(await copiesOn('… and after it'))) return false;
  const isWhole = await targets.cluster.isWhole(wholeMsMax);
  if (!isWhole) list.verdict('every broker has its replicas again', false, `not after ${wholeMsMax / 1_000} s`);
  return isWhole;
}

async function finish({ targets: { copiers }, written, progress, list }: Copying): Promise<void> {
  const errors = await written.end();
  list.verdict('the input is written', errors.length === 0, errors.slice(0, 3).join('; '));
  const isWhole = await progress.reaches(written.next, patienceMs);
  list.verdict(
    'copies everything',
    isWhole,
    `only the first ${progress.next} of ${written.next}; ${outputOf(copiers)}`,
  );
  const statuses = await Promise.all(copiers.map((copier) => copier.end()));
  const isClean = statuses.every((status) => status === 0) && !copiers.some((copier) => copier.hasCrashed);
  list.verdict('exits without an error', isClean, `status ${statuses.join(', ')}: ${outputOf(copiers)}`);
}

async function compareTopics({ sdk }: FaultyCluster, { examine }: CopyRun, list: CheckList): Promise<void> {
  const written = await readAll(sdk, partitionsOf(input), 'read_committed');
  const copied = await readAll(sdk, partitionsOf(output), 'read_committed');
  const wrong = differences(written, copied);
  list.verdict(
    'each record once, in the order of its key',
    wrong.length === 0,
    wrong.join('; '),
    `${copied.length} records`,
  );
  const all = await readAll(sdk, partitionsOf(output), 'read_uncommitted');
  const aborted = all.length - copied.length;
  list.verdict('some transactions were aborted', aborted > 0, 'none: this run proves little', `${aborted} records`);
  examine?.(copied, list);
}

function partitionsOf(topic: string): readonly TopicPartition[] {
  return Array.from({ length: partitions }, (_, partition) => ({ topic, partition }));
}

function outputOf(copiers: readonly Copier[]): string {
  return copiers.map(({ name, lastOutput }) => `${name}: ${lastOutput.slice(-300)}`).join('; ');
}
