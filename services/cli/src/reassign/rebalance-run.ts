import { createInterface } from 'node:readline';
import {
  defaultRebalanceThrottle,
  describeRebalanceGoal,
  isRebalancing,
  type RebalanceGoal,
  type RebalanceProgress,
  type Rebalancer,
} from '@naru/client';
import { CommandError } from '../command.ts';
import { remark } from '../flags.ts';
import { formatPlacements } from './reassignment-file.ts';
import { type RebalanceValues, rateOf } from './rebalance-flags.ts';
import { movesText, planText, progressText, resultText, throttleText } from './rebalance-text.ts';

/** The time between two lines of progress if the output is not a terminal. */
const logIntervalMs = 5_000;
const stalledMs = 60_000;
const stalled = 'No progress for a minute. If producers write faster than the throttle, raise it with --throttle.';
const interruptedStatus = 130;
const howToContinue = "Repeat the command to follow it, or stop it with 'naru rebalance --cancel'.";

/** Plans, starts and follows a rebalance. If the same one is already in progress, follows that. Returns the status. */
export async function runRebalance(
  rebalancer: Rebalancer,
  goal: RebalanceGoal,
  values: RebalanceValues,
): Promise<number> {
  if (values['dry-run']) return planAndStart(rebalancer, goal, values);
  const current = await rebalancer.progress();
  if (values.status) return printStatus(current, values);
  if (current === undefined || !isRebalancing(current)) {
    return values.cancel ? print('No rebalance is in progress.') : planAndStart(rebalancer, goal, values);
  }
  // `naru rebalance` controls moves of any kind, but it must not report another goal as its own success.
  const isControl = goal.kind === 'rebalance' && (values.cancel || values.throttle !== undefined);
  const isSame = current.description === describeRebalanceGoal(goal);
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
  return isSame ? follow(rebalancer, progress, values) : 0;
}

async function planAndStart(rebalancer: Rebalancer, goal: RebalanceGoal, values: RebalanceValues): Promise<number> {
  const throttle = rateOf(values.throttle) ?? defaultRebalanceThrottle;
  const plan = await rebalancer.plan({ ...goal, ignoreRacks: values['disable-rack-aware'] });
  const placements = plan.moves.map((move) => ({ ...move, replicas: move.to }));
  print(values.json ? formatPlacements(placements) : planText(plan, throttle));
  for (const warning of plan.warnings) remark(`WARNING: ${warning}`);
  if (values.json) return 0;
  // Without any move, a plan can still change which brokers are drained.
  const marksBrokers = goal.kind === 'drain' || (goal.kind === 'rebalance' && Boolean(goal.include?.length));
  if (plan.moves.length === 0 && !marksBrokers) return print('Nothing needs to move.');
  if (values['dry-run']) return print('This was a dry run. Nothing was changed.');
  if (!values.yes && !(await isConfirmed())) throw new CommandError('Nothing was changed.');
  return follow(rebalancer, await rebalancer.start(plan, { throttle }), values);
}

/** Scripts are not asked, as with Kafka's tools. */
async function isConfirmed(): Promise<boolean> {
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
  const interruption = new AbortController();
  const interrupt = (): void => interruption.abort();
  process.once('SIGINT', interrupt).once('SIGTERM', interrupt);
  const display = new ProgressDisplay();
  try {
    const result = await rebalancer.wait({
      signal: interruption.signal,
      onProgress: (progress) => display.show(progress),
      onError: ({ message }) => display.warn([`The progress is unknown: ${message}`]),
    });
    display.clear();
    if (result?.id !== started.id) {
      throw new CommandError(`The ${started.description} was followed by another. Repeat the command to check it.`);
    }
    print(resultText(result));
    return values.cancel || (result.state === 'completed' && result.movesSkipped === 0) ? 0 : 1;
  } catch (error) {
    display.clear();
    if (!interruption.signal.aborted) throw error;
    print(detached);
    return interruptedStatus;
  } finally {
    process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
  }
}

/** Redraws one line at a terminal, and otherwise adds a line every few seconds. */
class ProgressDisplay {
  #nextLineMs = 0;
  #lastChange = { done: -1, atMs: 0 };
  #warnings: readonly string[] = [];

  show(progress: RebalanceProgress): void {
    if (!isRebalancing(progress)) return;
    const { obstacles, throttle } = progress;
    const done = progress.bytesDone + progress.movesDone;
    if (done > this.#lastChange.done || obstacles.length > 0) this.#lastChange = { done, atMs: performance.now() };
    const isStalled = throttle !== undefined && performance.now() - this.#lastChange.atMs > stalledMs;
    this.warn(isStalled ? [stalled] : obstacles);
    const { stdout } = process;
    if (stdout.isTTY) stdout.write(`\r${progressText(progress).slice(0, (stdout.columns || 120) - 1)}\x1b[K`);
    else if (performance.now() >= this.#nextLineMs) {
      this.#nextLineMs = performance.now() + logIntervalMs;
      print(progressText(progress));
    }
  }

  /** Prints the warnings that are new. */
  warn(warnings: readonly string[]): void {
    for (const warning of warnings.filter((each) => !this.#warnings.includes(each))) {
      this.clear();
      remark(`WARNING: ${warning}`);
    }
    this.#warnings = warnings;
  }

  clear(): void {
    if (process.stdout.isTTY) process.stdout.write('\r\x1b[K');
  }
}

function printStatus(progress: RebalanceProgress | undefined, { json }: RebalanceValues): number {
  if (json) return print(JSON.stringify(progress ?? null));
  if (progress === undefined) return print('No rebalance is in progress.');
  const { description, throttle, active, obstacles, drainedBrokers } = progress;
  if (!isRebalancing(progress)) print(resultText(progress));
  else print(`The ${description} is in progress. Throttle: ${throttleText(throttle)}.\n${progressText(progress)}`);
  if (drainedBrokers.length > 0) print(`Brokers that receive no new replicas: ${drainedBrokers.join(', ')}`);
  if (active.length > 0) print(`\n${movesText(active)}`);
  for (const obstacle of obstacles) remark(`WARNING: ${obstacle}`);
  return 0;
}

/** Returns the exit status of a command that ends with this text. */
function print(text: string): 0 {
  process.stdout.write(`${text}\n`);
  return 0;
}
