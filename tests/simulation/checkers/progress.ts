import type { Broker } from '@naru/broker';
import type { SimulatedDisk, Simulation } from '@naru/runtime/simulated';
import { require } from '../swarm/violation.ts';

export interface ProgressScene {
  readonly sim: Simulation;
  /** The running brokers. Broker N runs on the node `bN`. */
  brokers(): Iterable<Broker>;
  /** Whether the files of deleted segments must be gone too, which takes `file.delete.delay.ms`. */
  readonly awaitsDeletedFiles?: boolean;
}

const pollMs = 250;
/** Segments under all their temporary names. The journal has its own limit, and quarantines belong to the operator. */
const recordFile = /(?<!-stray)\/(\d{20}\.log|repair)(\.\w+)?$/;

/**
 * Checks that a cluster recovers without an operator once its faults have ended: every partition has a working leader
 * and a complete ISR, and the disks hold only retained records. It only observes, so it takes no simulated time in a
 * cluster that has already recovered.
 */
export async function checkProgress(scene: ProgressScene, timeoutMs = 90_000): Promise<void> {
  const deadlineMs = scene.sim.nowMs + timeoutMs;
  for (let found = obstacles(scene); found.length > 0; found = obstacles(scene)) {
    require(scene.sim.nowMs < deadlineMs, 'liveness', () => `no progress: ${found.slice(0, 5).join('; ')}`);
    await scene.sim.runFor(pollMs);
  }
}

function obstacles(scene: ProgressScene): string[] {
  const brokers = new Map([...scene.brokers()].map((broker) => [broker.id, broker]));
  if (brokers.size === 0) return ['no broker runs'];
  const surplus = scene.sim.nodes.flatMap(({ name, disk }) => {
    const broker = [...brokers.values()].find(({ id }) => name === `b${id}`);
    return broker === undefined ? [] : surplusFiles(broker, disk, scene.awaitsDeletedFiles ?? false);
  });
  return [...stuckPartitions(brokers), ...surplus];
}

function* stuckPartitions(brokers: ReadonlyMap<number, Broker>): Iterable<string> {
  const [image] = [...brokers.values()].map(({ publisher }) => publisher.image).sort((a, b) => b.zxid - a.zxid);
  for (const [name, topic] of image?.topics ?? []) {
    for (const [index, { state, replicas }] of topic.partitions.entries()) {
      const leader = brokers.get(state?.leader ?? -1)?.replicas.partitionById(topic.id, index);
      if (state === undefined || !leader?.isLeader) {
        yield `${name}-${index} has no leader`;
        continue;
      }
      for (const id of replicas) {
        const broker = brokers.get(id);
        const replica = broker?.replicas.partitionById(topic.id, index);
        const isMember = state.isr.some(
          (each) => each.brokerId === id && each.brokerEpoch === broker?.self?.brokerEpoch,
        );
        if (replica === undefined || !isMember) yield `${name}-${index} is not in sync on b${id}`;
        else if (replica.logStartOffset < leader.logStartOffset)
          yield `b${id} keeps deleted records of ${name}-${index}`;
      }
    }
  }
}

function surplusFiles({ id, replicas }: Broker, disk: SimulatedDisk, countsDeleted: boolean): string[] {
  const retained = new Set<string>();
  for (const log of replicas.hosted.flatMap(({ partition }) => partition?.log ?? [])) {
    for (const { baseOffset, nextOffset } of log.segments) {
      if (nextOffset > log.logStartOffset) retained.add(`${log.directory}/${String(baseOffset).padStart(20, '0')}.log`);
    }
  }
  return [...disk.files()]
    .filter(([path, bytes]) => bytes > 0 && recordFile.test(path) && !retained.has(path))
    .filter(([path]) => countsDeleted || !path.endsWith('.deleted'))
    .map(([path, bytes]) => `b${id} keeps ${bytes} bytes in ${path}`);
}
