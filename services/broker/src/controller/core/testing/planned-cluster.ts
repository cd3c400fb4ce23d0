import type { MetadataImage } from '../../../metadata/metadata-image.ts';
import { type Member, noLeader, type PartitionState } from '../../../metadata/partition-state.ts';
import { ClusterModel, topicIdOf } from '../../../metadata/testing/cluster-model.ts';
import { type DamagedReplicas, replicaKey } from '../../../metadata/znode-codecs.ts';
import { absentBrokers } from '../absent-brokers.ts';
import type { ClusterView } from '../leader-election.ts';
import { type PartitionWrite, plan } from '../planner.ts';

export interface ViewOptions {
  readonly minIsr?: number;
  readonly unclean?: boolean;
  readonly stopping?: readonly number[];
}

export function viewOf(
  image: MetadataImage,
  { minIsr = 1, unclean = false, stopping = [] }: ViewOptions = {},
): ClusterView {
  const marked = [...image.brokers.values()].map((one) =>
    stopping.includes(one.id) ? { ...one, stopping: true } : one,
  );
  return {
    image: stopping.length === 0 ? image : { ...image, brokers: new Map(marked.map((one) => [one.id, one])) },
    controllerEpoch: 5,
    away: absentBrokers(image, 0),
    settingsOf: () => ({ minInsyncReplicas: minIsr, uncleanLeaderElection: unclean }),
  };
}

export function decideAll(cluster: ClusterModel, options: ViewOptions = {}): readonly PartitionWrite[] {
  return plan(viewOf(cluster.image, options), { kind: 'everything' });
}

/** The only decision about partition 0 of topic t; undefined when its state stays unchanged. */
export function decide(cluster: ClusterModel, options: ViewOptions = {}): PartitionWrite | undefined {
  return decideAll(cluster, options)[0];
}

export const ids = (members: readonly Member[] | undefined): number[] =>
  (members ?? []).map((member) => member.brokerId);

/** Three brokers, one partition with all of them in the ISR, led by broker 1 in epoch 4. */
export async function threeInSync(
  replicas: readonly number[] = [1, 2, 3],
): Promise<{ cluster: ClusterModel; members: Record<number, Member> }> {
  const cluster = await ClusterModel.create([1, 2, 3]);
  await cluster.createTopic('t', [replicas]);
  const members = Object.fromEntries([1, 2, 3].map((id) => [id, { brokerId: id, brokerEpoch: cluster.epoch(id) }]));
  await set(cluster, { leader: 1, isr: [1, 2, 3].map((id) => members[id] as Member) });
  return { cluster, members };
}

export async function set(cluster: ClusterModel, state: Partial<PartitionState>): Promise<void> {
  await cluster.setState('t', 0, { leader: noLeader, leaderEpoch: 4, isr: [], elr: [], controllerEpoch: 1, ...state });
}

/** Writes a decision as the controller would. */
export async function execute(cluster: ClusterModel, write: PartitionWrite | undefined): Promise<void> {
  if (write !== undefined) await cluster.setState(write.topic, write.partition, write.after);
}

/** The entry for t's log in the registration of a broker: intact up to `endOffset`. */
export function damagedTo(
  endOffset: number,
  { leaderEpoch = 4, beyondRecoveryPoint = true } = {},
  partition = 0,
): DamagedReplicas {
  return new Map([[replicaKey(topicIdOf('t'), partition), { endOffset, leaderEpoch, beyondRecoveryPoint }]]);
}

/** Damage of synced records. */
export const lost = damagedTo(50, { beyondRecoveryPoint: false });
