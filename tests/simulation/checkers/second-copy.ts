import { require } from '../swarm/violation.ts';
import type { World } from '../swarm/world.ts';
import type { CommittedState, Member, Tree } from './control.ts';
import type { Replica } from './truth.ts';

type Leader = NonNullable<Replica['state']['leader']>;

/** What a leader knew at its last event. */
interface Progress {
  seenAtMs: number;
  /** By follower. `sinceMs` is the earliest time at which it can have reached `offset`. */
  readonly followers: Map<number, { readonly offset: number; readonly sinceMs: number }>;
}

/**
 * Checks R12. It follows the replicas that would still be in the ISR without the fast failover, and does not read the
 * product's own record of them.
 */
export class SecondCopyChecker {
  readonly #world: World;
  /** By `topicId:partition`. */
  readonly #aside = new Map<string, readonly Member[]>();
  readonly #progress = new WeakMap<Leader, Progress>();
  /** By broker epoch: the last transaction at which the incarnation had a fault other than slowness. */
  readonly #faultZxids = new Map<number, number>();
  /** The broker epochs that are reported as slow or silent. */
  readonly #reported = new Set<number>();

  constructor(world: World) {
    this.#world = world;
    world.control.listenToTree((tree) => this.#treeChanged(tree));
    world.control.listen((topic, partition, state, before, tree) => {
      const topicId = world.control.topicIdOf(topic) as string;
      const key = `${topicId}:${partition}`;
      const left = before !== undefined && this.#isByController(topicId, partition, before, state) ? before.isr : [];
      const healthy = left.filter(
        ({ brokerEpoch }) =>
          this.#reported.has(brokerEpoch) && (this.#faultZxids.get(brokerEpoch) ?? 0) < (before?.zxid ?? 0),
      );
      const replicas = world.control.replicasOf(topic, partition);
      const isOutside = (id: number): boolean => replicas.includes(id) && !state.isr.some((m) => m.brokerId === id);
      const all = [...(this.#aside.get(key) ?? []), ...(state.isr.length > 1 ? healthy : [])];
      this.#aside.set(
        key,
        all.filter((member) => isOutside(member.brokerId) && isRegistered(tree, member)),
      );
    });
  }

  /** Called after each change of a replica. */
  observe({ state: { leader } }: Replica): void {
    if (leader === undefined) return;
    const { nowMs } = this.#world.sim;
    const progress = this.#progress.get(leader) ?? { seenAtMs: nowMs, followers: new Map() };
    this.#progress.set(leader, progress);
    for (const id of this.#world.brokerIds) {
      const offset = leader.progressOf(id)?.replicatedOffset ?? -1;
      if (offset > (progress.followers.get(id)?.offset ?? -2))
        progress.followers.set(id, { offset, sinceMs: progress.seenAtMs });
    }
    progress.seenAtMs = nowMs;
  }

  /** Called when a leader has committed records that only its own disk has. */
  committedAlone({ topic, topicId, index, state: { leader, leaderEpoch } }: Replica): void {
    const { sim, control, parameters } = this.#world;
    if (leader === undefined || control.stateOf(topic, index)?.leaderEpoch !== leaderEpoch) return;
    const lagMsMax = Number(parameters.brokerSettings['replica.lag.time.max.ms'] ?? 30_000);
    for (const { brokerId } of this.#aside.get(`${topicId}:${index}`) ?? []) {
      const stalledMs = sim.nowMs - (this.#progress.get(leader)?.followers.get(brokerId)?.sinceMs ?? 0);
      require(stalledMs >= lagMsMax, 'R12', () =>
        `${topic}-${index}: commits one copy in epoch ${leaderEpoch}, although b${brokerId} was only set aside`);
    }
  }

  /** A leader removes the members that lag, as it would without the fast failover. */
  #isByController(topicId: string, partition: number, before: CommittedState, state: CommittedState): boolean {
    if (state.version !== before.version + 1) return false;
    if (state.leaderEpoch > before.leaderEpoch) return true;
    const leader = this.#world.brokers.get(state.leader)?.replicas.partitionById(topicId, partition)?.state.leader;
    return leader?.inSync.mayPropose === true;
  }

  #treeChanged(tree: Tree): void {
    this.#reported.clear();
    for (const id of this.#world.brokerIds) {
      const znode = tree.znodes.get(`/brokers/ids/${id}`);
      if (znode === undefined) continue;
      const { stopping, damaged, impairments, slow = [] } = JSON.parse(Buffer.from(znode.data).toString());
      for (const { epoch } of slow) this.#reported.add(epoch);
      const hasFailed = /failed|recovering/.test(JSON.stringify(impairments ?? {}));
      if (stopping || hasFailed || Object.keys(damaged).length > 0) this.#faultZxids.set(znode.czxid, tree.zxid);
    }
    const stays = (member: Member): boolean =>
      isRegistered(tree, member) && this.#faultZxids.get(member.brokerEpoch) !== tree.zxid;
    for (const [key, members] of this.#aside) if (members.length > 0) this.#aside.set(key, members.filter(stays));
  }
}

function isRegistered(tree: Tree, { brokerId, brokerEpoch }: Member): boolean {
  return tree.znodes.get(`/brokers/ids/${brokerId}`)?.czxid === brokerEpoch;
}
