// Decides whether a change has made something worse. See docs/operations/change-check.md.
import { quoted } from '@naru/observability';
import { CommandError } from '../command.ts';
import { listed } from '../doctor/finding.ts';
import { remark, UsageError } from '../flags.ts';
import { graceMs, type Trouble } from '../waiting.ts';
import { type Baseline, nameOf } from './baseline.ts';
import {
  brokerIdOf,
  type ClusterState,
  type Directory,
  isUnderReplicated,
  observeBrokers,
  observeCluster,
  observeDirectories,
  type Partition,
  type Probe,
  unanswered,
} from './observation.ts';

/** The flags with which an operator overrides the check. */
export const consentFlags = {
  'give-up': { kind: 'list', value: 'directory,…', doc: 'Nodes may leave their data in these directories behind' },
  'accept-damage': { kind: 'switch', doc: 'Continue although the damage that has stopped an earlier run remains' },
} as const;

export function directoriesToGiveUp(values: readonly string[]): string[] {
  const paths = values.flatMap((value) => value.split(','));
  const invalid = paths.find((path) => !path.startsWith('/'));
  if (invalid !== undefined) throw new UsageError(`--give-up needs an absolute path, not '${invalid}'`);
  return paths;
}

/** How long a run waits for the end of a fault that it has not caused. */
const briefGraceMs = 10_000;

/**
 * Compares the cluster with a baseline once. Returns the reason to compare again, or undefined if all is well. Throws
 * `CommandError` for damage that time cannot repair.
 */
export async function compare(
  probe: Probe,
  before: Baseline,
  givenUp: readonly string[],
): Promise<Trouble | undefined> {
  const { node, cluster } = before;
  const used = before.directories && (await observeDirectories(probe, node).catch(unanswered));
  if (used instanceof CommandError) return silence(before, used);
  const now = node !== undefined && cluster === undefined ? undefined : await observeCluster(probe).catch(unanswered);
  if (now instanceof CommandError) return silence(before, now);
  if (cluster !== undefined && now !== undefined && now.id !== cluster.id)
    throw damage(before, [`The brokers now serve the cluster ${now.id} instead of ${cluster.id}.`]);
  if (node === undefined) return compareRun(probe, before, now as ClusterState, givenUp.length > 0);

  const hadData = ({ partitions }: Directory): boolean => partitions.length > 0 || brokerIdOf(node) === undefined;
  const left = (before.directories ?? []).filter((old) => hadData(old) && used?.every((each) => !isSame(old, each)));
  const isGivenUp = ({ path }: Directory): boolean =>
    givenUp.some((parent) => `${path}/`.startsWith(parent.replace(/\/*$/, '/')));
  const excused = new Set(left.filter(isGivenUp).flatMap(({ partitions }) => partitions));
  const lost = lostPartitions(before, now).filter(({ name }) => !excused.has(name));
  const abandoned = left.filter((each) => !isGivenUp(each));
  if (abandoned.length > 0) {
    const text = abandoned.map((each) => abandonment(each, used ?? [])).join(' ');
    const paths = left.map(({ path }) => path);
    if (lost.length > 0 || !hasReturned(before, used ?? [], abandoned))
      throw damage(before, [text, ...rejections(lost)], paths);
    remark(`WARNING: ${nameOf(node)} has returned to an earlier directory. ${text}`);
  }
  return lost.length === 0 ? undefined : pending(before, rejections(lost));
}

function isSame(old: Directory, now: Directory): boolean {
  return old.id !== undefined && now.id !== undefined ? old.id === now.id : old.path === now.path;
}

function abandonment({ path }: Directory, used: readonly Directory[]): string {
  if (used.some((each) => each.path === path)) return `Its data is gone from ${path}, which is now another directory.`;
  return `It has left its data in ${path}, and now uses ${used.map((each) => each.path).join(', ') || 'no directory'}.`;
}

/** Topics that were created or deleted meanwhile are missing on one side, so they do not count. */
function lostPartitions({ node, cluster, isResumed }: Baseline, now: ClusterState | undefined): Partition[] {
  const writable = new Set(cluster?.writable);
  const lost = now?.partitions.filter(({ name, acceptsWrites }) => !acceptsWrites && writable.has(name)) ?? [];
  if (node === undefined || !isResumed) return lost;
  // The failure of another broker since the earlier run must not block this one.
  const id = brokerIdOf(node) ?? -1;
  return lost.filter(({ replicas, isr, hasLeader }) => replicas.includes(id) && !(hasLeader && isr.includes(id)));
}

/** The revert of a wrong directory also leaves a directory with data, but for one that the broker has used earlier. */
function hasReturned({ directories = [] }: Baseline, used: readonly Directory[], left: readonly Directory[]): boolean {
  const added = used.filter((each) => !directories.some((old) => isSame(old, each)));
  return added.some(({ since = Number.POSITIVE_INFINITY }) => left.every((old) => since < (old.since ?? 0)));
}

/** The end of a run, which also covers the nodes that were started instead of restarted. */
async function compareRun(
  probe: Probe,
  before: Baseline,
  now: ClusterState,
  hasGivenUp: boolean,
): Promise<Trouble | undefined> {
  const rejecting = now.partitions.filter(({ acceptsWrites }) => !acceptsWrites);
  const behind = now.partitions.filter(isUnderReplicated);
  if (rejecting.length + behind.length === 0) return undefined;
  const runs = await observeBrokers(probe);
  const isComplete = ({ replicas }: Partition): boolean => replicas.every(runs);
  // Without a baseline, only a broker that is down shows that the run is not the cause.
  const suspects = before.cluster === undefined ? rejecting.filter(isComplete) : lostPartitions(before, now);
  const lost = suspects.filter(({ hasLeader }) => hasLeader || !hasGivenUp);
  if (lost.length > 0) return pending(before, rejections(lost));
  const wasBehind = new Set(before.cluster?.underReplicated);
  const catchesUp = (each: Partition): boolean =>
    each.hasLeader && isComplete(each) && !(each.acceptsWrites && wasBehind.has(each.name));
  const texts = rejecting.length > 0 ? rejections(rejecting) : [titled('Under-replicated partitions', behind)];
  return { text: texts.join(' '), toleratedAfterMs: behind.some(catchesUp) ? graceMs : briefGraceMs };
}

function silence(before: Baseline, { message }: CommandError): Trouble {
  // Brokers receive their repair after the coordinators. A new password or CA also reaches the tools before them.
  const isEarly =
    before.node?.startsWith('coordinator') && (before.isResumed || /authenticat|certificate/i.test(message));
  if (before.cluster !== undefined && !isEarly) return pending(before, [`The cluster no longer responds: ${message}`]);
  return { text: `the cluster cannot be verified: ${message}`, toleratedAfterMs: 3 * briefGraceMs };
}

function rejections(partitions: readonly Partition[]): string[] {
  const leaderless = partitions.filter(({ hasLeader }) => !hasLeader);
  const led = partitions.filter(({ hasLeader }) => hasLeader);
  return [
    ...(leaderless.length === 0 ? [] : [titled('Partitions without a leader', leaderless)]),
    ...(led.length === 0 ? [] : [titled('Partitions below min.insync.replicas', led)]),
  ];
}

function titled(title: string, partitions: readonly Partition[]): string {
  return `${title}: ${listed(partitions.map(({ name }) => name))}.`;
}

function pending(before: Baseline, findings: readonly string[]): Trouble {
  return { text: findings.join(' '), failure: damage(before, [...findings, "'naru doctor' names the cause."]).message };
}

function damage(before: Baseline, findings: readonly string[], directories: readonly string[] = []): CommandError {
  const { node, cluster, isResumed } = before;
  const subject = node === undefined ? 'the run' : `the restart of ${nameOf(node)}`;
  const title =
    node === undefined && cluster === undefined
      ? 'All brokers of some partitions run, but these partitions reject writes.'
      : `The cluster is worse than before ${isResumed && node === undefined ? 'its shutdown' : subject}.`;
  const consent =
    directories.length > 0
      ? `To give up that data instead, add --give-up=${quoted(directories.join(','))}`
      : 'To continue in this state instead, add --accept-damage';
  const scope = node === undefined ? '' : 'No further node was restarted. ';
  return new CommandError([title, ...findings, `${scope}Undo the change, and repeat the run.`, consent].join('\n'));
}
