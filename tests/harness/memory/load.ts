// Loads that fill the memory of a cluster that a test has started. They need a listener without TLS and SASL.
//   node tests/harness/memory/load.ts HOST:PORT fillHeap fillBuffers
import { randomBytes } from 'node:crypto';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Api, aclToKafka, apis, type Encodable, encodeRequest, type Fields } from '@naru/kafka-protocol';
import { brokerMethods, createRpc } from '@naru/rpc';
import type { Address } from '@naru/runtime';
import { createNodeRuntime } from '@naru/runtime/node';
import { inParallel, Line, orThrow, Retriable, retry } from '../aged/wire.ts';
import { mebibyte, range, zerosBatch } from '../expensive-requests.ts';

const topic = 'memory-load';
const partitions = range(90);
/** Ends a load that is never refused. */
const stepsMax = 5_000;
const acl = { resourceType: 'group', patternType: 'literal', host: '*', operation: 'read', permission: 'allow' };

async function call<Request extends Fields, Response extends Fields>(
  address: Address,
  api: Api<Request, Response>,
  version: number,
  request: Encodable<Request>,
) {
  const line = new Line(connect(address));
  try {
    return await line.call(api, version, request, 'memory-load');
  } finally {
    line.socket.destroy();
  }
}

/** Returns the number of steps after which `error` has lasted for eight seconds. */
async function untilRefused(error: string, step: (i: number) => Promise<unknown>): Promise<number> {
  for (let count = 0, refusals = 0, failures = 0; count < stepsMax; ) {
    try {
      await step(count);
      [count, refusals, failures] = [count + 1, 0, 0];
    } catch (failure) {
      if (!(failure instanceof Retriable) || ++failures > 60) throw failure;
      if (failure.message === error && ++refusals > 16) return count;
      await sleep(500);
    }
  }
  throw new Error(`${stepsMax} steps were not refused`);
}

/** All loads go to the broker with the lowest id. */
export class MemoryLoad {
  readonly #broker: Address & { readonly nodeId: number };
  readonly #groups = new Set<string>();

  static async open(bootstrap: string): Promise<MemoryLoad> {
    const { hostname: host, port } = new URL(`kafka://${bootstrap}`);
    const { brokers } = await retry(() => call({ host, port: Number(port) }, apis.metadata, 9, { topics: [] }));
    const broker = brokers.reduce((a, b) => (a.nodeId < b.nodeId ? a : b));
    const assignments = partitions.map((partitionIndex) => ({ partitionIndex, brokerIds: [broker.nodeId] }));
    const configs = [{ name: 'check.records', value: 'true' }];
    const topics = [{ name: topic, numPartitions: -1, replicationFactor: -1, assignments, configs }];
    await retry(() => call(broker, apis.createTopics, 7, { topics, timeoutMs: 60_000 })).catch((error: Error) => {
      if (error.message !== 'TOPIC_ALREADY_EXISTS') throw error;
    });
    return new MemoryLoad(broker);
  }

  private constructor(broker: Address & { readonly nodeId: number }) {
    this.#broker = broker;
  }

  /** Commits offsets with long metadata until they are refused. They take as much disk space as heap. */
  async fillHeap(): Promise<number> {
    // A broker that is still loading its groups responds with the same error.
    for (let i = 0; i < 10; i++) await retry(() => this.addGroup());
    return untilRefused('COORDINATOR_LOAD_IN_PROGRESS', () => this.addGroup());
  }

  async addGroup(): Promise<void> {
    const groupId = `memory-load-${randomBytes(8).readBigUInt64BE()}`;
    const { nodeId } = await call(this.#broker, apis.findCoordinator, 3, { key: groupId, keyType: 0 });
    if (nodeId !== this.#broker.nodeId) return this.addGroup();
    const offset = { committedOffset: 1, committedMetadata: 'x'.repeat(4_000) };
    const topics = [{ name: topic, partitions: partitions.map((partitionIndex) => ({ partitionIndex, ...offset })) }];
    await call(this.#broker, apis.offsetCommit, 8, { groupId, topics });
    this.#groups.add(groupId);
  }

  /** Fails unless the broker has all groups. */
  async deleteGroups(): Promise<void> {
    for (const group of this.#groups)
      await retry(() => call(this.#broker, apis.deleteGroups, 2, { groupsNames: [group] }));
    this.#groups.clear();
  }

  /** Creates ACLs on new resources until they are refused, and returns their number. Needs an authorizer. */
  async fillAcls(nameLength = 240): Promise<number> {
    return 500 * (await untilRefused('POLICY_VIOLATION', (step) => this.addAcls(step, nameLength)));
  }

  async addAcls(step: number, nameLength = 240): Promise<void> {
    const creations = range(500).map((i) => {
      // A coordinator limits the resources of each type.
      const resourceType = ['group', 'topic'][i % 2] as string;
      const resourceName = `load-${step}-${i}`.padEnd(nameLength, 'x');
      const entry = aclToKafka({ ...acl, resourceType, resourceName, principal: `User:load-${step % 20}` });
      return { ...entry, resourcePatternType: entry.patternType };
    });
    await call(this.#broker, apis.createAcls, 3, { creations }).catch((error: Error) => {
      // In Kafka's protocol, CreateAcls has no retriable code for a lack of memory.
      const isFull = error.message === 'POLICY_VIOLATION' && /memory/.test(String(error.cause));
      throw isFull ? new Retriable(error.message) : error;
    });
  }

  async deleteAcls(): Promise<void> {
    const any = { resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 };
    for (const i of range(20)) {
      const filters = [{ ...any, resourceNameFilter: null, hostFilter: null, principalFilter: `User:load-${i}` }];
      await retry(() => call(this.#broker, apis.deleteAcls, 3, { filters }));
    }
  }

  /**
   * Sends large requests in both protocols and compressed batches, beside readers that never read. Resolves when every
   * request has succeeded. It writes 16 times `requestMiB`.
   */
  async fillBuffers(requestMiB = 90): Promise<void> {
    const [plain, compressed] = [zerosBatch(1_000_000, 1, 'none'), zerosBatch(15 * mebibyte)];
    await inParallel(50, 1, () => this.#produce(1, plain));
    const wanted = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 50 * mebibyte }];
    const fetch = { maxWaitMs: 500, minBytes: 1, maxBytes: 50 * mebibyte, topics: [{ topic, partitions: wanted }] };
    const frames = Buffer.concat(range(20).flatMap(() => encodeRequest(apis.fetch, 11, 1, 'memory-load', fetch)));
    const readers = range(40).map(() => connect(this.#broker).on('error', () => {}));
    for (const reader of readers) reader.write(frames);
    try {
      await Promise.all([
        inParallel(8, 8, () => this.#produce(requestMiB, plain)),
        inParallel(8, 8, () => retry(() => this.#produceInGrpc(requestMiB, plain))),
        inParallel(16, 8, () => this.#produce(6, compressed)),
      ]);
    } finally {
      for (const reader of readers) reader.destroy();
    }
  }

  #produce(count: number, records: Uint8Array): Promise<unknown> {
    const topics = [{ name: topic, partitions: range(count).map((index) => ({ index, records })) }];
    return retry(() => call(this.#broker, apis.produce, 9, { acks: 1, timeoutMs: 60_000, topics }));
  }

  async #produceInGrpc(count: number, records: Uint8Array): Promise<void> {
    const channel = await createRpc(createNodeRuntime())
      .connect(this.#broker, { timeoutMs: 60_000 })
      .catch((error: Error) => Promise.reject(new Retriable(error.message)));
    const batches = range(count).map((partition) => ({ topic, topicId: '', partition, records }));
    const stream = channel.open(brokerMethods.produce);
    await new Promise((resolve, reject) => {
      stream.handle({
        onMessage: resolve,
        onClose: (error) => reject(error?.code === 'unavailable' ? new Retriable(error.message) : error),
      });
      stream.send({ correlationId: 1, acks: 1, timeoutMs: 60_000, transactionalId: '', partitions: batches });
    })
      .then(orThrow)
      .finally(() => channel.close());
  }
}

if (import.meta.main) {
  const [bootstrap, ...names] = process.argv.slice(2);
  const known = ['fillHeap', 'fillBuffers', 'deleteGroups', 'fillAcls', 'deleteAcls'] as const;
  const steps = names.flatMap((name) => known.filter((each) => each === name));
  if (bootstrap === undefined || steps.length < names.length) throw new Error(`usage: HOST:PORT ${known.join(' ')}`);
  const load = await MemoryLoad.open(bootstrap);
  for (const step of steps) console.log(step, (await load[step]()) ?? 'done');
}
