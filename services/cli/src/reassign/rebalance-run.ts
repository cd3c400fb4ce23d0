import { createInterface } from 'node:readline';
import {
  type Admin,
  type CurrentMoves,
  isRebalancing,
  type PlannedDirectoryMove,
  type RebalanceGoal,
  type RebalancePlan,
  type RebalanceProgress,
  type Rebalancer,
} from '@naru/client';
import { defaultRebalanceThrottle, describeRebalanceGoal } from '@naru/client/internal';
import { CommandError } from '../command.ts';
import { describeTopics } from '../connection.ts';
import { remark } from '../flags.ts';
import { partitionName } from '../partitions.ts';
import { nameOf, withDirectories } from './directories.ts';
import { betweenDirectories, cancelDirectories, followDirectories } from './other-moves.ts';
import { print, withDisplay } from './progress-display.ts';
import { formatPlacements } from './reassignment-file.ts';
import { type RebalanceValues, rateOf } from './rebalance-flags.ts';
import { copiesText, movesText, planText, progressText, resultText, throttleText } from './rebalance-text.ts';

const howToContinue = "Repeat the command to follow it, or stop it with 'naru rebalance --cancel'.";

/** Plans, starts and follows a rebalance. If the same one is already in progress, follows that. Returns the status. */
export async function runRebalance(admin: Admin, goal: RebalanceGoal, values: RebalanceValues): Promise<number> {
  const { rebalancer } = admin;
  if (values['dry-run']) return planAndStart(admin, goal, values, []);
  const [current, others] = await Promise.all([rebalancer.progress(), rebalancer.currentMoves()]);
  if (values.status) return printStatus(current, others, values);
  const copying = goal.kind === 'rebalance' ? betweenDirectories(others) : [];
  if (values.cancel && copying.length > 0) await cancelDirectories(admin, others);
  if (current === undefined || !isRebalancing(current)) {
    if (!values.cancel) return planAndStart(admin, goal, values, copying);
    if (others.moves.length > 0) return print(foreignText(others.moves));
    return copying.length > 0 ? 0 : print('No rebalance is in progress.');
  }
  // `naru rebalance` controls moves of any kind, but it must not report another goal as its own success.
  const isControl = goal.kind === 'rebalance' && (values.cancel || values.throttle !== undefined);
  const isSame = current.description.replace(/^partial /, '') === describeRebalanceGoal(goal);
  if (!isSame && !isControl) {
    throw new CommandError(
      `The ${current.description} is in progress. See 'naru rebalance --status', and wait for it or stop it with ` +
        "'naru rebalance --cancel'.",
    );
  }
  if (values.cancel) return follow(rebalancer, await rebalancer.cancel(), values);
  const rate = rateOf(values.throttle);
  const progress = rate === undefined ? current : await rebalancer.setThrottle(rate);
  print(`The ${progress.description} is in progress. Throttle: ${throttleText(progress.throttle)}.`);
  if (!isSame) return 0;
  return (await follow(rebalancer, progress, values)) || followDirectories(admin, copying, !values['no-wait']);
}

/** `copying` are the moves between directories that are in progress, which a plan counts as complete. */
async function planAndStart(
  admin: Admin,
  goal: RebalanceGoal,
  values: RebalanceValues,
  copying: readonly PlannedDirectoryMove[],
): Promise<number> {
  const { rebalancer } = admin;
  const throttle = rateOf(values.throttle) ?? defaultRebalanceThrottle;
  const plan = await rebalancer.plan({ ...goal, ignoreRacks: values['disable-rack-aware'] });
  print(values.json ? await reassignmentFile(admin, plan) : planText(plan, throttle));
  for (const warning of plan.warnings) remark(`WARNING: ${warning}`);
  if (values.json) return 0;
  // Without any move, a plan can still change which brokers are drained.
  const marksBrokers = goal.kind === 'drain' || (goal.kind === 'rebalance' && Boolean(goal.include?.length));
  const needsController = plan.moves.length > 0 || marksBrokers;
  const planned = (plan.directoryMoves ?? []).filter(({ from }) => from !== undefined);
  const followed = [...new Map([...copying, ...planned].map((move) => [nameOf(move), move])).values()];
  const finish = (): Promise<number> => followDirectories(admin, followed, !values['no-wait']);
  if (!needsController && planned.length === 0) return copying.length > 0 ? finish() : print('Nothing needs to move.');
  if (values['dry-run']) return print('This was a dry run. Nothing was changed.');
  if (!values.yes && !(await isConfirmed())) throw new CommandError('Nothing was changed.');
  const started = needsController ? await rebalancer.start(plan, { throttle }) : undefined;
  await rebalancer.moveDirectories(plan);
  return (started && (await follow(rebalancer, started, values))) || finish();
}

async function reassignmentFile(admin: Admin, { moves, directoryMoves = [] }: RebalancePlan): Promise<string> {
  const named = new Set(directoryMoves.map(partitionName));
  const topics = await describeTopics(admin, [...new Set(directoryMoves.map(({ topic }) => topic))]);
  const current = topics.flatMap(({ name, partitions }) => partitions.map((each) => ({ ...each, topic: name })));
  const all = [
    ...current.filter((each) => named.has(partitionName(each))),
    ...moves.map((move) => ({ ...move, replicas: move.to })),
  ];
  return formatPlacements(
    withDirectories([...new Map(all.map((each) => [partitionName(each), each])).values()], directoryMoves),
  );
}

/** Scripts are not asked, as with Kafka's tools. */
export async function isConfirmed(): Promise<boolean> {
  if (!process.stdin.isTTY || !process.stdout.isTTY) return true;
  process.stdout.write('Start? [y/N] ');
  const lines = createInterface({ input: process.stdin });
  const { value = '' } = await lines[Symbol.asyncIterator]().next();
  lines.close();
  return /^y(es)?$/i.test(value.trim());
}

async function follow(rebalancer: Rebalancer, started: RebalanceProgress, values: RebalanceValues): Promise<number> {
  const detached = values.cancel
    ? `The ${started.description} is being cancelled.`
    : `The ${started.description} continues on the cluster. ${howToContinue}`;
  if (values['no-wait']) return print(detached);
  return withDisplay(detached, async (display, signal) => {
    const result = await rebalancer.wait({
      signal,
      onProgress: (progress) => display.show(progress),
      onError: ({ message }) => display.warn([`The progress is unknown: ${message}`]),
    });
    display.clear();
    if (result?.id !== started.id) {
      throw new CommandError(`The ${started.description} was followed by another. Repeat the command to check it.`);
    }
    print(resultText(result));
    return values.cancel || (result.state === 'completed' && result.movesSkipped === 0) ? 0 : 1;
  });
}

function printStatus(
  progress: RebalanceProgress | undefined,
  current: CurrentMoves,
  { json }: RebalanceValues,
): number {
  const isRunning = progress !== undefined && isRebalancing(progress);
  const own = new Set(progress?.active.map(partitionName));
  const moves = current.moves.filter((move) => !own.has(partitionName(move)));
  const copies = current.copies.filter((copy) => copy.directories !== undefined || !own.has(partitionName(copy)));
  const hasOthers = moves.length + copies.length > 0;
  // With --json, standard output keeps its format.
  const say = json ? remark : print;
  if (json) print(JSON.stringify(progress ?? null));
  else if (progress !== undefined) {
    const { description, throttle, active, drainedBrokers } = progress;
    if (!isRunning) print(`${hasOthers ? 'Earlier: ' : ''}${resultText(progress)}`);
    else print(`The ${description} is in progress. Throttle: ${throttleText(throttle)}.\n${progressText(progress)}`);
    if (drainedBrokers.length > 0) print(`Brokers that receive no new replicas: ${drainedBrokers.join(', ')}`);
    if (active.length > 0) print(`\n${movesText(active)}`);
  } else if (!hasOthers) print('No rebalance is in progress.');
  if (moves.length > 0) say(foreignText(moves));
  if (copies.length > 0) say(`Copies in progress:\n${copiesText(copies)}`);
  const obstacles = [...(progress?.obstacles ?? []), ...(hasOthers || !isRunning ? current.obstacles : [])];
  for (const obstacle of new Set(obstacles)) remark(`WARNING: ${obstacle}`);
  return 0;
}

function foreignText(moves: CurrentMoves['moves']): string {
  const end = "No rebalance or drain can start until it ends, or until 'naru rebalance --cancel-all' reverts it.";
  return `A reassignment is in progress that is not part of a rebalance. ${end}\n${movesText(moves)}`;
}
