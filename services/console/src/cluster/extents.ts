import type { LogDirDescription, LogDirReplica } from '@naru/client';
import { HttpError } from '@naru/http';
import type { ApiRequest } from '../api-route.ts';
import type { BrokerDisk, DataDirectory, PartitionExtent } from '../api-types.ts';
import { topicNamed } from './topics.ts';

/** Sizes are cached for this long, because they change slowly and require a request to every broker. */
const sizesAgeMs = 10_000;
const requestTimeoutMs = 2_000;
const largestMax = 10;

/** The data directories of each broker, or undefined if the broker did not respond. */
type Directories = ReadonlyMap<number, readonly LogDirDescription[] | undefined>;

/** Collects the log sizes, which only the individual brokers know. As in Kafka, they need Describe on the cluster. */
export class LogSizes {
  #last: { readonly atMs: number; readonly brokers: string; readonly directories: Promise<Directories> } | undefined;

  /** The size of all replicas of each topic. Undefined if the user may not see sizes. */
  async byTopic(request: ApiRequest): Promise<ReadonlyMap<string, number> | undefined> {
    const described = await this.#describe(request);
    const sizes = new Map<string, number>();
    for (const { topic, sizeBytes } of [...described.values()].flatMap((directories) => replicasIn(directories))) {
      sizes.set(topic, (sizes.get(topic) ?? 0) + sizeBytes);
    }
    return described.size === 0 ? undefined : sizes;
  }

  async disks(request: ApiRequest): Promise<readonly BrokerDisk[]> {
    return Array.from(await this.#describe(request), ([id, directories]) => {
      // Directories that report the same figures share a volume.
      const volumes = [...new Map(directories?.map((one) => [`${one.totalBytes} ${one.usableBytes}`, one])).values()];
      return {
        id,
        usedBytes: total(directories?.map(usedBytesOf) ?? []),
        freeBytes: total(volumes.flatMap(({ usableBytes }) => usableBytes ?? [])),
        totalBytes: total(volumes.flatMap(({ totalBytes }) => totalBytes ?? [])),
      };
    });
  }

  async directories(request: ApiRequest): Promise<readonly DataDirectory[]> {
    const { brokers, absences, topics } = request.view.cluster;
    const id = Number(request.params.id);
    if (!brokers.has(id) && !absences.has(id)) throw new HttpError(404, `there is no broker ${request.params.id}`);
    const directories = (await this.#describe(request)).get(id);
    if (directories === undefined) throw new HttpError(503, `broker ${id} does not respond`);
    return directories.map((directory) => ({
      path: directory.path,
      error: directory.error?.message ?? null,
      replicas: replicasIn([directory]).length,
      usedBytes: usedBytesOf(directory),
      freeBytes: directory.usableBytes ?? null,
      totalBytes: directory.totalBytes ?? null,
      largest: replicasIn([directory])
        .filter(({ topic }) => topics.has(topic))
        .sort((a, b) => b.sizeBytes - a.sizeBytes)
        .slice(0, largestMax)
        .map(({ topic, partition, sizeBytes }) => ({ topic, partition, sizeBytes })),
    }));
  }

  async partitionsOf(request: ApiRequest): Promise<readonly PartitionExtent[]> {
    const { view, access, topic } = request;
    const leaders = topicNamed(view, topic).partitions.map(({ state }) => state?.leader ?? -1);
    const led = [...leaders.keys()].filter((partition) => (leaders[partition] as number) >= 0);
    const specs = (['earliest', 'latest'] as const).flatMap((spec) =>
      led.map((partition) => ({ topic, partition, spec })),
    );
    const [found, described] = await Promise.all([
      specs.length === 0 ? [] : access.admin.listOffsets(specs),
      this.#describe(request),
    ]);
    const sizeOf = replicaSizes(described, new Set([topic]));
    const offsets = found.map(({ offset }) => (offset === undefined ? null : Number(offset)));
    return led.map((partition, i) => ({
      partition,
      firstOffset: offsets[i] ?? null,
      endOffset: offsets[led.length + i] ?? null,
      sizeBytes: sizeOf(leaders[partition] as number, topic, partition) ?? null,
    }));
  }

  /** All users with the permission receive the same response, so they can share it. */
  async #describe(request: ApiRequest): Promise<Directories> {
    const { user, view } = request;
    if (!user.may('describe', 'cluster')) return new Map();
    const [atMs, brokers] = [view.runtime.clock.monotonicMs(), [...view.cluster.brokers.keys()].join()];
    if (this.#last?.brokers !== brokers || atMs - this.#last.atMs > sizesAgeMs) {
      this.#last = { atMs, brokers, directories: describeDirectories(request) };
    }
    return this.#last.directories;
  }
}

async function describeDirectories({ view, access }: ApiRequest): Promise<Directories> {
  const responses = Array.from(view.cluster.brokers.keys(), async (id) => {
    const described = await access.admin.describeLogDirs([id], { timeoutMs: requestTimeoutMs }).catch(() => undefined);
    return [id, described?.get(id)] as const;
  });
  return new Map(await Promise.all(responses));
}

/** Returns a function that looks up the size of a replica of these topics. */
function replicaSizes(
  described: Directories,
  topics: ReadonlySet<string>,
): (brokerId: number, topic: string, partition: number) => number | undefined {
  const sizes = new Map<string, number>();
  for (const [id, directories] of described) {
    for (const { topic, partition, sizeBytes } of replicasIn(directories)) {
      if (topics.has(topic)) sizes.set(`${id}/${topic}/${partition}`, sizeBytes);
    }
  }
  return (id, topic, partition) => sizes.get(`${id}/${topic}/${partition}`);
}

/** Omits the copies that a move between directories is creating. */
function replicasIn(directories: readonly LogDirDescription[] = []): LogDirReplica[] {
  return directories.flatMap(({ replicas }) => replicas.filter((one) => !('isFuture' in one && one.isFuture)));
}

function usedBytesOf({ replicas }: LogDirDescription): number {
  return replicas.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

function total(values: readonly number[]): number | null {
  return values.length === 0 ? null : values.reduce((sum, value) => sum + value);
}
