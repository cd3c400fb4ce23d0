import type { Broker } from '@naru/broker';
import { require } from '../swarm/violation.ts';
import type { World } from '../swarm/world.ts';
import type { CommittedState, Member, Tree } from './control.ts';
import { writtenEndMin } from './stored-log.ts';
import type { Truth } from './truth.ts';

/** Checks R2, R6, R7 and R9 on the ISR and ELR that the coordinators committed. */
export class MembershipChecker {
  readonly #world: World;
  readonly #truth: Truth;
  /** The broker epochs that processes have had, and the latest one of each process. */
  readonly #epochs = new Set<number>();
  readonly #epochOf = new WeakMap<Broker, number>();

  constructor(world: World, truth: Truth) {
    this.#world = world;
    this.#truth = truth;
    world.control.listen((topic, partition, state, before, tree) =>
      this.#changed(topic, partition, state, before, tree),
    );
  }

  /** R7: each process registers as a new incarnation, and gives it up when it sees that its registration is gone. */
  afterEvent(broker: Broker): void {
    if (broker.self === undefined) return;
    const { brokerId, brokerEpoch } = broker.self;
    const { zxid, brokers } = broker.publisher.image;
    require(zxid < brokerEpoch || brokers.get(brokerId)?.epoch === brokerEpoch, 'R7', () =>
      `b${brokerId} acts in broker epoch ${brokerEpoch}, but its metadata has ${brokers.get(brokerId)?.epoch}`);
    if (this.#epochOf.get(broker) === brokerEpoch) return;
    require(!this.#epochs.has(brokerEpoch), 'R7', () =>
      `b${brokerId} has broker epoch ${brokerEpoch} in two processes`);
    this.#epochs.add(brokerEpoch);
    this.#epochOf.set(broker, brokerEpoch);
  }

  #changed(
    topic: string,
    partition: number,
    state: CommittedState,
    before: CommittedState | undefined,
    tree: Tree,
  ): void {
    const name = `${topic}-${partition} version ${state.version}`;
    const replicas = this.#world.control.replicasOf(topic, partition);
    const isr = new Set(state.isr.map((member) => member.brokerId));
    require(isr.size === state.isr.length && isr.size > 0, 'R9', () => `${name}: ISR ${ids(state.isr)}`);
    require([...isr].every((id) => replicas.includes(id)), 'R9', () =>
      `${name}: ISR ${ids(state.isr)} of the replicas ${replicas}`);
    require(state.elr.every((member) => !isr.has(member.brokerId)), 'R9', () =>
      `${name}: ISR ${ids(state.isr)} and ELR ${ids(state.elr)} overlap`);
    // The change was decided before `min.insync.replicas` was lowered. The leader does not advance the high watermark
    // until the ELR is empty (KIP-966).
    const alteredZxid = tree.znodes.get(configPath(topic))?.mzxid ?? 0;
    const isOlder = before !== undefined && before.zxid < alteredZxid;
    const minInSync = Math.min(replicas.length, this.#minInSync(topic, tree));
    // The controller leaves the removal of the last follower to the leader.
    require(isr.size < Math.max(2, minInSync) || state.elr.length === 0 || isOlder, 'R9', () =>
      `${name}: ELR ${ids(state.elr)} beside the ISR ${ids(state.isr)}`);
    require(state.leader < 0 || isr.has(state.leader), 'R9', () =>
      `${name}: the leader ${state.leader} is not in the ISR`);
    if (before !== undefined) this.#checkAdded(name, state, before, tree);
    this.check(topic, partition);
  }

  /** The current value, which may have been altered. */
  #minInSync(topic: string, tree: Tree): number {
    const config = tree.znodes.get(configPath(topic));
    const altered = config && JSON.parse(Buffer.from(config.data).toString()).config['min.insync.replicas'];
    return Number(altered ?? this.#world.topicParameters(topic).minInSync);
  }

  /** R6, R7: a new member of the ISR is registered with exactly this broker epoch when it joins. */
  #checkAdded(name: string, state: CommittedState, before: CommittedState, tree: Tree): void {
    // Later entries that were applied in the same event may have removed the registration.
    if (tree.zxid !== state.zxid) return;
    for (const member of state.isr) {
      if (includes(before.isr, member) || includes(before.elr, member)) continue;
      const registered = tree.znodes.get(`/brokers/ids/${member.brokerId}`)?.czxid;
      require(registered === member.brokerEpoch, 'R6', () =>
        `${name}: b${member.brokerId} joins as ${member.brokerEpoch}, registered is ${registered}`);
    }
  }

  /** R2: every running member of ISR and ELR has all committed records, synced to disk if `flush.before.ack` is set. */
  check(topic: string, partition: number): void {
    const { control, brokers, formerBrokers } = this.#world;
    const state = control.stateOf(topic, partition);
    const topicId = control.topicIdOf(topic);
    if (state === undefined || topicId === undefined) return;
    const truth = this.#truth.of(topicId, partition, topic);
    const { flushBeforeAck } = this.#world.topicParameters(topic);
    for (const member of [...state.isr, ...state.elr]) {
      const processes = [brokers.get(member.brokerId), ...formerBrokers];
      const broker = processes.find((each) => each?.self?.brokerEpoch === member.brokerEpoch);
      if (broker === undefined) continue;
      const log = broker.replicas.partitionById(topicId, partition)?.log;
      // A broker that has reported a damaged log does not lead, even if it is elected.
      if (log === undefined || broker.replicas.damaged.includes(`${topicId}:${partition}`)) continue;
      let end = flushBeforeAck ? log.flushedOffset : log.writtenOffset;
      if (end < truth.highWatermark) {
        // After a start on a full disk, a log does not count its synced batches until it can write its small files.
        const { tree } = this.#world.machineOf(broker).disk;
        if (log.segments.every((segment) => tree.fileAt(segment.path('.log')).isDurable)) end = writtenEndMin(log);
      }
      require(end >= truth.highWatermark, 'R2', () =>
        `${truth.name} version ${state.version}: b${member.brokerId} is in ISR ${ids(state.isr)} or ELR ${ids(state.elr)} with ${end}; the high watermark is ${truth.highWatermark}`);
    }
  }

  checkAll(): void {
    for (const { name, partitions } of this.#world.parameters.topics) {
      for (let partition = 0; partition < partitions; partition++) this.check(name, partition);
    }
  }
}

const configPath = (topic: string): string => `/config/topics/${topic}`;

function includes(members: readonly Member[], member: Member): boolean {
  return members.some((m) => m.brokerId === member.brokerId && m.brokerEpoch === member.brokerEpoch);
}

function ids(members: readonly Member[]): string {
  return `{${members.map((m) => `${m.brokerId}@${m.brokerEpoch}`).join(', ')}}`;
}
