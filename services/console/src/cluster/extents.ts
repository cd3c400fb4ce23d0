import type { LogDirDescription } from '@naru/client';
import type { Clock } from '@naru/runtime';
import type { BrokerDisk, PartitionExtent } from '../api-types.ts';
import type { BrokerView } from '../broker-view.ts';
import type { ClusterAccess } from '../cluster-access.ts';
import { topicNamed } from './topics.ts';

/** Sizes are cached for this long, because they change slowly and require a request to every broker. */
const sizesAgeMs = 10_000;
const requestTimeoutMs = 2_000;

/** The log directory of each broker, or undefined if the broker did not respond. */
type Directories = ReadonlyMap<number, LogDirDescription | undefined>;

/** Collects the log sizes, which only the individual brokers know. */
export class LogSizes {
  readonly #access: ClusterAccess;
  readonly #view: BrokerView;
  readonly #clock: Clock;
  #last: { readonly atMs: number; readonly directories: Promise<Directories> } | undefined;

  constructor(view: BrokerView, access: ClusterAccess) {
    this.#view = view;
    this.#access = access;
    this.#clock = view.runtime.clock;
  }

  /** The size of all replicas of each topic. */
  async byTopic(): Promise<ReadonlyMap<string, number>> {
    const sizes = new Map<string, number>();
    for (const directory of (await this.#describe()).values()) {
      for (const { topic, sizeBytes } of directory?.replicas ?? [])
        sizes.set(topic, (sizes.get(topic) ?? 0) + sizeBytes);
    }
    return sizes;
  }

  async disks(): Promise<readonly BrokerDisk[]> {
    return [...(await this.#describe())].map(([id, directory]) => ({
      id,
      usedBytes: directory?.replicas.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) ?? null,
      freeBytes: directory?.usableBytes ?? null,
      totalBytes: directory?.totalBytes ?? null,
    }));
  }

  async partitionsOf(name: string): Promise<readonly PartitionExtent[]> {
    const topic = topicNamed(this.#view, name);
    const leaders = topic.partitions.map(({ state }) => state?.leader ?? -1);
    const led = [...leaders.keys()].filter((partition) => (leaders[partition] as number) >= 0);
    const specs = (['earliest', 'latest'] as const).flatMap((spec) =>
      led.map((partition) => ({ topic: name, partition, spec })),
    );
    const [found, described] = await Promise.all([
      specs.length === 0 ? [] : this.#access.admin.listOffsets(specs),
      this.#describe(),
    ]);
    const sizes = new Map<string, number>();
    for (const [id, directory] of described) {
      for (const { topic: other, partition, sizeBytes } of directory?.replicas ?? []) {
        if (other === name) sizes.set(`${id}/${partition}`, sizeBytes);
      }
    }
    const offsets = found.map(({ offset }) => (offset === undefined ? null : Number(offset)));
    const extents = led.map(
      (partition, i): PartitionExtent => ({
        partition,
        firstOffset: offsets[i] ?? null,
        endOffset: offsets[led.length + i] ?? null,
        sizeBytes: sizes.get(`${leaders[partition]}/${partition}`) ?? null,
      }),
    );
    return extents;
  }

  #describe(): Promise<Directories> {
    const atMs = this.#clock.monotonicMs();
    if (this.#last === undefined || atMs - this.#last.atMs > sizesAgeMs) {
      const ids = [...this.#view.cluster.brokers.keys()];
      const responses = ids.map(async (id) => [id, await this.#directoryOf(id)] as const);
      this.#last = { atMs, directories: Promise.all(responses).then((entries) => new Map(entries)) };
    }
    return this.#last.directories;
  }

  /** Returns undefined instead of failing if the broker does not respond. */
  async #directoryOf(id: number): Promise<LogDirDescription | undefined> {
    try {
      const described = await this.#access.admin.describeLogDirs([id], { timeoutMs: requestTimeoutMs });
      return described.get(id)?.[0];
    } catch {
      return undefined;
    }
  }
}
