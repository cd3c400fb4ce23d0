import { setTimeout as sleep } from 'node:timers/promises';
import { CommandError } from '../command.ts';
import { remark } from '../flags.ts';
import {
  brokerIdOf,
  type Directory,
  isUnderReplicated,
  observeCluster,
  observeDirectories,
  type Probe,
  unanswered,
} from './observation.ts';

/** What worked before a change. A deployment stores it as JSON, which later releases must be able to read. */
export interface Baseline {
  /** The node that restarts, such as `broker-1`. Absent for the baseline of a whole run. */
  readonly node?: string | undefined;
  /** Absent if the cluster did not respond. */
  readonly cluster?: {
    readonly id: string;
    readonly writable: readonly string[];
    readonly underReplicated: readonly string[];
  };
  readonly directories?: readonly Directory[] | undefined;
  /** An earlier run has recorded it, so other faults may have occurred since. */
  readonly isResumed?: boolean;
}

/** A tool that times out is not repeated. */
const retryMsMax = 10_000;
const retryDelayMs = 1_000;

/** Leaves out what cannot be read, because a broken cluster must receive its repair. */
export async function recordBaseline(probe: Probe, node?: string): Promise<Baseline> {
  const state = await patiently(() => observeCluster(probe));
  const isSilentBroker = state instanceof CommandError && brokerIdOf(node) !== undefined;
  const found = isSilentBroker ? state : await patiently(() => observeDirectories(probe, node));
  const failure = [state, found].find((each) => each instanceof CommandError);
  if (failure !== undefined)
    remark(`The state before ${node ? `the restart of ${nameOf(node)}` : 'the run'} is unknown: ${failure.message}`);
  const directories = found instanceof CommandError ? undefined : found;
  if (state instanceof CommandError) return { node, directories };
  const { id, partitions } = state;
  const [writable = [], underReplicated = []] = [
    partitions.filter(({ acceptsWrites }) => acceptsWrites),
    partitions.filter(isUnderReplicated),
  ].map((list) => list.map(({ name }) => name));
  return { node, directories, cluster: { id, writable, underReplicated } };
}

/** Returns undefined for a text that is not a stored baseline. */
export function parseBaseline(text: string): Baseline | undefined {
  try {
    const baseline: Baseline = JSON.parse(text);
    return Array.isArray(baseline.cluster?.writable ?? baseline.directories) ? baseline : undefined;
  } catch {
    return undefined;
  }
}

/** Such a baseline protects nothing, so it must not take the place of a later one. */
export function isEmpty({ cluster, directories }: Baseline): boolean {
  return cluster === undefined && directories === undefined;
}

export function nameOf(node: string): string {
  return node.replace('-', ' ');
}

async function patiently<T>(observe: () => Promise<T>): Promise<T | CommandError> {
  const startMs = performance.now();
  for (; ; await sleep(retryDelayMs)) {
    const result = await observe().catch(unanswered);
    if (!(result instanceof CommandError) || performance.now() - startMs > retryMsMax) return result;
  }
}
