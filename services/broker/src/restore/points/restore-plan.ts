import { type Random, randomUuid } from '@naru/runtime';
import { partitionKey } from '../../backup-core/manifest.ts';
import type { SavedZnode } from '../../backup-core/point.ts';
import { encodeBackupState, isExcluded } from '../../metadata/backup-state.ts';
import { encodePartitionState } from '../../metadata/partition-state-codec.ts';
import { dependsOnStore } from '../../metadata/tiered-topics.ts';
import { assignmentOf } from '../../metadata/topic-draft.ts';
import { encodeClusterId, encodeTopic } from '../../metadata/znode-codecs.ts';
import { ZnodeFields } from '../../metadata/znode-fields.ts';
import { paths, subjectOf } from '../../metadata/znode-paths.ts';
import { catalogOf } from '../catalog.ts';
import { replicaTranslator } from './placement.ts';
import { describePoint, RestoreError, type SelectedPoint } from './selection.ts';
import { unthrottledConfigs } from './throttles.ts';
import { damageRemedy, verifyPoint } from './verification.ts';

export interface PlanOptions {
  readonly random: Random;
  /** The ids of the new brokers. Default: those of the point. */
  readonly brokers?: readonly number[] | undefined;
  /** Topics that start empty. A final `*` matches any suffix. */
  readonly excluded?: readonly string[] | undefined;
}

/** What `installBackup` of the coordinator needs. */
export interface RestorePlan {
  readonly znodes: readonly SavedZnode[];
  readonly brokers: readonly number[];
  readonly source: RestoreSource;
  readonly removesThrottles: boolean;
  /** The restored cluster keeps reading from the point. */
  readonly isTiered: boolean;
}

/** Tells the brokers what to download. The coordinator stores it in `/recovery`. */
export interface RestoreSource {
  readonly url: string;
  readonly backup: string;
  readonly point: string;
  readonly excluded: readonly string[];
  readonly description: string;
}

/** Returns undefined for a recovery of the metadata alone. Throws `ZnodeDecodeError`. */
export function decodeSource(path: string, data: Uint8Array): RestoreSource | undefined {
  const recovery = ZnodeFields.parse(path, data);
  if (!recovery.has('source')) return undefined;
  const source = recovery.object('source');
  return {
    url: source.text('url'),
    backup: source.text('backup'),
    point: source.text('point'),
    excluded: source.texts('excluded'),
    description: source.text('description'),
  };
}

/** Checks the manifests of a point, and derives the metadata of a new cluster from it. Throws `RestoreError`. */
export async function planRestore(selected: SelectedPoint, options: PlanOptions): Promise<RestorePlan> {
  const { url, backup, name, point, image } = selected;
  const formerBrokers = catalogOf(image).brokers.toSorted((a, b) => a - b);
  const { brokers = formerBrokers, excluded = [] } = options;
  for (const entry of excluded) {
    if (point.partitions.some(({ topic }) => isExcluded({ excluded: [entry] }, topic))) continue;
    throw new RestoreError(`${describePoint(point)} has no topic '${entry}' to exclude`);
  }
  if (image.backup === undefined) throw new RestoreError(`${describePoint(point)} has no readable ${paths.backup}`);
  const partitions = point.partitions.filter(({ topic }) => !isExcluded({ excluded }, topic));
  const [problem] = await verifyPoint(selected, 'manifests', { partitions });
  if (problem !== undefined) throw new RestoreError(`${problem}; nothing was changed; ${damageRemedy}`);

  const complete = point.kind === 'partial' ? image.backup.complete : { name, timeMs: point.timeMs };
  // The point may have been saved before a move.
  const backupState = { ...image.backup, url, id: backup.id, point: name, complete, endedRound: image.backup.round };
  const unthrottled = unthrottledConfigs(image);
  const replaced = new Map([
    // Another id suspends the backup (B7), and the nodes of the original cluster reject those of this one.
    [paths.clusterId, encodeClusterId(randomUuid(options.random))],
    [paths.backup, encodeBackupState(backupState)],
    ...topicContents(selected, replicaTranslator(formerBrokers, brokers), excluded),
    ...unthrottled.map(({ path, data }) => [path, data] as const),
  ]);
  const znodes = point.tree
    .filter(({ path }) => !describesFormerBrokers(path))
    .map(({ path, data }) => ({ path, data: replaced.get(path) ?? data }));
  const source = { url, backup: backup.id, point: name, excluded, description: describePoint(point) };
  const isTiered = [...image.topics.values()].some(dependsOnStore);
  return { znodes, brokers, source, isTiered, removesThrottles: unthrottled.length > 0 };
}

function describesFormerBrokers(path: string): boolean {
  return ['broker-directory', 'broker-away', 'broker-location', 'rebalance'].includes(subjectOf(path).kind);
}

function* topicContents(
  { point, image }: SelectedPoint,
  translate: (replicas: readonly number[]) => number[],
  excluded: readonly string[],
): Generator<readonly [path: string, data: Uint8Array]> {
  const savedByKey = new Map(point.partitions.map((saved) => [partitionKey(saved), saved]));
  for (const topic of image.topics.values()) {
    // Every replica is downloaded, which completes a reassignment.
    const replicas = topic.partitions.map((each) =>
      translate(each.replicas.filter((id) => !each.removing.includes(id))),
    );
    const assignment = { ...assignmentOf(topic), replicas, adding: new Map(), removing: new Map() };
    yield [paths.topic(topic.name), encodeTopic(assignment)];
    if (!dependsOnStore(topic)) continue;
    for (const [partition, { state }] of topic.partitions.entries()) {
      const saved = savedByKey.get(partitionKey({ topicId: topic.id, partition }));
      if (state === undefined || saved === undefined) continue;
      // The tree was read after the cut, so its start may be later than that of the point.
      const retainedFrom = isExcluded({ excluded }, topic.name) ? saved.endOffset : saved.startOffset;
      yield [paths.partitionState(topic.name, partition), encodePartitionState({ ...state, retainedFrom })];
    }
  }
}
