import type { GroupProblem, Inspection } from '@naru/observability';
import { groupBy, type Steps, type TurnScheduler } from '@naru/runtime';
import type { GroupCoordinator } from '../../groups/coordinator/group-coordinator.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { hasMembers } from '../committed-topics.ts';
import type { ClusterHistory } from '../history/cluster-history.ts';
import { shown } from './condition-text.ts';

/** The samples of two, four and ten minutes at the default interval of the history. */
const windows = { steady: 12, uneven: 24, stuck: 60 };
/** As in the alert NaruConsumersLag. */
const largeLag = 1_000;

interface LaggingGroup extends GroupProblem {
  readonly kind: 'consumer' | 'share';
}

/** The groups are judged once after each sample of the history, so that a report costs nothing. */
export function inspectLag(
  coordinator: GroupCoordinator,
  history: ClusterHistory,
  metadata: { readonly image: MetadataImage },
  scheduler: TurnScheduler,
): Inspection {
  let groups: LaggingGroup[] = [];
  let judgedMs = 0;
  let isJudging = false;
  const judge = async (): Promise<void> => {
    if (isJudging || judgedMs === history.lastMs) return;
    [isJudging, judgedMs] = [true, history.lastMs];
    groups = await scheduler.run(laggingGroups(coordinator, history, metadata.image));
    isJudging = false;
  };
  const textOf = ([kind, lagging]: [string, LaggingGroup[]]): string =>
    `a ${kind} group does not keep up with ${shown([...new Set(lagging.map(({ topic }) => topic))])}`;
  return {
    sample: () => void judge(),
    groups: () => groups,
    trouble: () => [...groupBy(groups, ({ kind }) => kind)].map(textOf).join('; ') || undefined,
  };
}

function* laggingGroups(
  coordinator: GroupCoordinator,
  history: ClusterHistory,
  image: MetadataImage,
): Steps<LaggingGroup[]> {
  const lagging: LaggingGroup[] = [];
  const check = (kind: LaggingGroup['kind'], group: string, topic: string, consumption: Consumption): void => {
    const lags = history.lagOf(group, topic, windows.stuck);
    if (!fallsBehind(lags, consumption)) return;
    const text = `${kind} group ${group} does not keep up with ${topic}, and has a lag of ${lags.at(-1)}`;
    lagging.push({ kind, group, topic, text });
  };
  for (const { group, topic } of history.lagging()) {
    yield;
    const found = coordinator.shardFor(group);
    if (!found.ok) continue;
    const partitions = found.shard.committed.offsetsOf(group).get(topic)?.size;
    const isWritten = (): boolean =>
      history
        .ofTopic(topic, 'recordsIn')
        .slice(-windows.stuck)
        .some((rate) => rate > 0);
    if (partitions)
      check('consumer', group, topic, { hasMembers: hasMembers(found.shard, group), partitions, isWritten });
    const queue = found.shard.isShareGroup(group) ? found.shard.committed.shareGroups.get(group) : undefined;
    const shared = queue?.topics.get(image.topics.get(topic)?.id ?? '')?.size;
    // Long jobs and delayed retries keep a small lag for hours, so only a large and rising lag counts.
    if (shared) check('share', group, topic, { hasMembers: false, partitions: shared, isWritten: () => true });
  }
  return lagging;
}

interface Consumption {
  readonly hasMembers: boolean;
  readonly partitions: number;
  readonly isWritten: () => boolean;
}

export function fallsBehind(history: readonly number[], { hasMembers, partitions, isWritten }: Consumption): boolean {
  // A lag of one for each partition may consist of transaction markers. An unknown lag is NaN, and never counts.
  const lastOf = (count: number): number[] | undefined => {
    const lags = history.slice(-count).filter((lag) => lag > partitions);
    return lags.length === count ? lags : undefined;
  };
  const [steady, uneven, stuck] = [windows.steady, windows.uneven, windows.stuck].map(lastOf);
  const isRising = (steady && rises(steady, 0, 1) && rises(steady, 1, 2)) || (uneven && rises(uneven, 0, 2));
  if (isRising) return hasMembers || (history.at(-1) ?? 0) > largeLag;
  if (!hasMembers || stuck === undefined || stuck.some((lag, i) => lag < (stuck[i - 1] ?? 0))) return false;
  // A group whose lag is constant while records arrive keeps pace with them.
  return stuck[0] !== stuck.at(-1) || !isWritten();
}

/** Whether all lags in one third of the samples exceed all lags in an earlier third. */
function rises(lags: readonly number[], earlier: number, later: number): boolean {
  const third = (index: number): number[] => lags.slice((index * lags.length) / 3, ((index + 1) * lags.length) / 3);
  return Math.min(...third(later)) > Math.max(...third(earlier));
}
