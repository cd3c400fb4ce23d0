import { type Admin, type Client, KafkaError } from '@naru/client';
import type { SeededRandom } from '@naru/runtime/simulated';
import { dataDirectories, pick } from './parameters.ts';
import type { World } from './world.ts';

/**
 * Requests from an administrator who does not wait for the previous request to complete. Some fail or receive no
 * response.
 */
export class Placement {
  readonly #world: World;
  readonly #client: Client;
  failure: unknown;

  constructor(world: World, client: Client) {
    this.#world = world;
    this.#client = client;
  }

  /**
   * Reassigns a partition of the workload to as many random brokers as it has replicas. Sometimes this only changes
   * their order, and sometimes it cancels the current reassignment.
   */
  movePartition(random: SeededRandom): string {
    const { control, brokerIds, parameters } = this.#world;
    const { name: topic, partitions, replicas: count } = pick(parameters.topics, random);
    const partition = random.nextInt(partitions);
    const others = shuffled(brokerIds, random).slice(0, count);
    const isCancelled = control.isMoving(topic, partition) && random.chance(0.3);
    const replicas = isCancelled ? null : others;
    this.#ask((admin) => admin.alterPartitionReassignments([{ topic, partition, replicas }]).settled());
    return `${topic}-${partition} ${replicas === null ? 'is not moved' : `to ${replicas}`}`;
  }

  /**
   * Changes a setting of a workload topic that does not cause the loss of records: `min.insync.replicas` is raised by
   * one or restored. Until the brokers learn of it, they guarantee the value that the topic was created with, which is
   * never larger.
   */
  alterConfig(random: SeededRandom): string {
    const { name, minInSync, replicas } = pick(this.#world.parameters.topics, random);
    const [key, value] = pick(
      [
        ['min.insync.replicas', Math.min(replicas, minInSync + random.nextInt(2))],
        ['segment.ms', 300 + random.nextInt(5_000)],
        ['retention.ms', 3_600_000 + random.nextInt(3_600_000)],
      ] as const,
      random,
    );
    const resource = { type: 'topic', name } as const;
    this.#ask((admin) => admin.incrementalAlterConfigs([{ resource, set: { [key]: String(value) } }]).settled());
    return `${name} ${key}=${value}`;
  }

  /** Moves a replica of the workload to the other data directory of its broker. */
  moveDirectory(random: SeededRandom): string {
    const { control, brokers, parameters } = this.#world;
    const { name: topic, partitions } = pick(parameters.topics, random);
    const partition = random.nextInt(partitions);
    const brokerId = pick(control.replicasOf(topic, partition), random);
    const log = brokers.get(brokerId)?.replicas.partitionById(control.topicIdOf(topic) ?? '', partition)?.log;
    const path = dataDirectories.find((each) => !log?.directory.startsWith(`${each}/`)) as string;
    this.#ask((admin) => admin.alterReplicaLogDirs([{ topic, partition, brokerId, path }]).settled());
    return `${topic}-${partition} on b${brokerId} to ${path}`;
  }

  electPreferred(): void {
    this.#ask((admin) => admin.electLeaders('preferred').settled());
  }

  #ask(what: (admin: Admin) => Promise<unknown>): void {
    const admin = this.#client.admin({ 'default.api.timeout.ms': 3_000, 'request.timeout.ms': 1_000 });
    what(admin)
      .catch((error: unknown) => {
        if (!(error instanceof KafkaError)) this.failure ??= error;
      })
      .finally(() => void admin.close());
  }
}

function shuffled<Item>(items: readonly Item[], random: SeededRandom): readonly Item[] {
  const left = [...items];
  const result: Item[] = [];
  while (left.length > 0) result.push(left.splice(random.nextInt(left.length), 1)[0] as Item);
  return result;
}
