import type { Broker } from '@naru/broker';
import type { SimulatedNode } from '@naru/runtime/simulated';
import type { FaultAtlas } from '../swarm/fault-atlas.ts';
import { require } from '../swarm/violation.ts';
import type { World } from '../swarm/world.ts';
import { segmentPaths } from './stored-log.ts';
import type { Replica } from './truth.ts';

/** What one process of a machine had counted as durable when it ended. */
interface Legacy {
  readonly life: number;
  readonly directoryIds: string;
  readonly flushedOffsets: Map<string, number>;
}

/**
 * R13: on a host without injected damage, a restart finds every batch that was counted as durable. Recovery may doubt
 * only what follows them.
 */
export class DurabilityChecker {
  readonly #world: World;
  readonly #atlas: FaultAtlas;
  readonly #replicas = new WeakMap<Broker, Map<string, Replica>>();
  readonly #legacies = new Map<SimulatedNode, Legacy>();

  constructor(world: World, atlas: FaultAtlas) {
    this.#world = world;
    this.#atlas = atlas;
    world.observe({ brokerStarted: () => {}, brokerEnded: (broker) => this.#ended(broker) });
  }

  /** Called once for each replica of a process. */
  opened(broker: Broker, replica: Replica): void {
    const key = `${replica.topicId}:${replica.index}`;
    const replicas = this.#replicas.get(broker) ?? new Map<string, Replica>();
    const isFirst = !replicas.has(key);
    this.#replicas.set(broker, replicas.set(key, replica));
    if (!isFirst || (broker.id === this.#atlas.victim && this.#atlas.damaged.size > 0)) return;
    const { log } = replica;
    const name = `b${broker.id} ${replica.topic}-${replica.index}`;
    require(log.damage === undefined || log.damage.beyondRecoveryPoint === true, 'R13', () =>
      `${name}: has lost records without damage to its disk: ${JSON.stringify(log.damage)}`);
    const machine = this.#world.machineOf(broker);
    const legacy = this.#legacies.get(machine);
    // A process can truncate a log before the checkers see it, and can even end before that.
    if (legacy?.life !== machine.lives - 1 || log.truncationsCount > 0) return;
    // A scenario has replaced the disk.
    if (legacy.directoryIds !== directoryIdsOf(machine)) return;
    const durable = legacy.flushedOffsets.get(key) ?? 0;
    require(log.logEndOffset >= durable, 'R13', () =>
      `${name}: has counted ${durable} as durable, but has recovered ${log.logEndOffset} (${log.damage?.reason})`);
  }

  #ended(broker: Broker): void {
    const machine = this.#world.machineOf(broker);
    const flushedOffsets = new Map<string, number>();
    for (const [key, { log, topic, index }] of this.#replicas.get(broker) ?? []) {
      const isAssigned = this.#world.control.replicasOf(topic, index).includes(broker.id);
      const isKept = isAssigned && !log.lifecycle.isTruncating && segmentPaths(machine.disk, log.directory).length > 0;
      if (isKept) flushedOffsets.set(key, log.flushedOffset);
    }
    this.#legacies.set(machine, { life: machine.lives, directoryIds: directoryIdsOf(machine), flushedOffsets });
  }
}

function directoryIdsOf({ disk }: SimulatedNode): string {
  return [...disk.files().keys()].filter((path) => path.endsWith('.directoryid')).join();
}
