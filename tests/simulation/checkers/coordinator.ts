import type { Broker } from '@naru/broker';
import type { Coordinator } from '@naru/coordinator';
import { require } from '../swarm/violation.ts';
import type { World } from '../swarm/world.ts';

interface Seen {
  readonly id: number;
  zxid: number;
  commitIndex: number;
  term: number;
}

/**
 * Checks Z1, Z4–Z7 and Z11 on the coordinators, and Z9 and Z10 on the metadata images of the brokers that watch them.
 */
export class CoordinatorChecker {
  readonly #world: World;
  /** By term. A process is identified by its state, because two processes can have one node id. */
  readonly #leaders = new Map<number, Seen>();
  readonly #chains = new Map<number, number>();
  readonly #seen = new WeakMap<Coordinator, Seen>();
  /** Zxid of the metadata image of each running broker (Z9). */
  readonly #images = new WeakMap<Broker, number>();
  highestTerm = 0;

  constructor(world: World) {
    this.#world = world;
  }

  afterEvent(id: number, coordinator: Coordinator): void {
    const { zxid } = coordinator.tree();
    let seen = this.#seen.get(coordinator);
    if (seen === undefined) {
      seen = { id, zxid: -1, commitIndex: -1, term: -1 };
      this.#seen.set(coordinator, seen);
    }
    this.#checkRole(id, coordinator, seen);
    if (zxid !== seen.zxid) this.#checkApplied(id, coordinator, seen);
  }

  #checkApplied(id: number, coordinator: Coordinator, seen: Seen): void {
    const tree = coordinator.tree();
    const { zxid } = tree;
    require(zxid > seen.zxid, 'Z6', () => `c${id}: applied ${zxid} after ${seen.zxid}`);
    seen.zxid = zxid;
    const chain = coordinator.commandChain();
    const known = this.#chains.get(zxid);
    require(known === undefined || known === chain, 'Z4', () => `c${id}: a different history up to ${zxid}`);
    this.#chains.set(zxid, chain);
    this.#world.control.update(tree);
  }

  #checkRole(id: number, coordinator: Coordinator, seen: Seen): void {
    const { role, term, commitIndex } = coordinator.raftState();
    require(term >= seen.term, 'Z5', () => `c${id}: term ${term} after ${seen.term}`);
    require(commitIndex >= seen.commitIndex, 'Z6', () =>
      `c${id}: commit index ${commitIndex} after ${seen.commitIndex}`);
    seen.term = term;
    seen.commitIndex = commitIndex;
    if (role !== 'leader') return;
    const leader = this.#leaders.get(term);
    require(leader === undefined || leader === seen, 'Z1', () => `term ${term} is led by c${leader?.id} and c${id}`);
    this.#leaders.set(term, seen);
    this.highestTerm = Math.max(this.highestTerm, term);
  }

  /** Z9, Z10: a broker's metadata image only moves forward, and two images of one version are equal. */
  brokerSees(broker: Broker): void {
    const before = this.#images.get(broker) ?? 0;
    if (broker.publisher.image.zxid !== before) this.#checkImage(broker, before);
  }

  #checkImage(broker: Broker, before: number): void {
    const { id, publisher } = broker;
    const { image } = publisher;
    require(image.zxid > before, 'Z9', () => `b${id}: its metadata image moves from ${before} to ${image.zxid}`);
    this.#images.set(broker, image.zxid);
    for (const topic of image.topics.values()) {
      for (const [index, { state, stateVersion, stateZxid }] of topic.partitions.entries()) {
        if (state === undefined) continue;
        const committed = this.#world.control.stateOf(topic.name, index);
        if (committed === undefined || committed.zxid !== stateZxid) continue;
        require(committed.version === stateVersion &&
          committed.leader === state.leader &&
          committed.leaderEpoch === state.leaderEpoch &&
          committed.isr.length === state.isr.length, 'Z10', () =>
          `b${id}: its state of ${topic.name}-${index} at zxid ${stateZxid} is not the committed one`);
      }
    }
  }

  /** Z7, Z11. Runs at checkpoints only, because it costs as much as a snapshot. */
  checkpoint(): void {
    const hashes = new Map<number, string>();
    for (const [id, coordinator] of this.#world.coordinators) {
      const { zxid, znodes, sessions } = coordinator.tree();
      const hash = coordinator.stateHash();
      const other = hashes.get(zxid);
      require(other === undefined || other === hash, 'Z7', () => `c${id}: a different state at ${zxid}`);
      hashes.set(zxid, hash);
      for (const { path, ephemeralOwner } of znodes.values()) {
        require(ephemeralOwner === '' || sessions.has(ephemeralOwner), 'Z11', () =>
          `c${id}: ${path} outlives its session ${ephemeralOwner}`);
      }
    }
  }
}
