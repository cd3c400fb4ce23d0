import { hash } from 'node:crypto';
import { type Api, apis, type Decoded, type Encodable, type Fields, kafkaError, zeroUuid } from '@naru/kafka-protocol';
import { sleep } from '@naru/runtime';
import { type Target, type User, UserConnection } from './connection.ts';

/** A request and its response, without the values that legitimately vary between clusters. */
export interface Exchange {
  readonly api: string;
  readonly version: number;
  readonly user: User;
  readonly isConcurrent: boolean;
  readonly request: unknown;
  readonly response: unknown;
}

/** The exchanges of each sequence, by its seed or by the name of its example. */
export type Transcripts = Readonly<Record<string, readonly Exchange[]>>;

export interface Sender {
  readonly user?: User;
  readonly version?: number;
  /** By default, the running broker with the lowest id receives the request. */
  readonly broker?: number;
}

export const anyAcl = {
  resourceTypeFilter: 1,
  resourceNameFilter: null,
  patternTypeFilter: 1,
  principalFilter: null,
  hostFilter: null,
  operation: 1,
  permissionType: 1,
};

/** Texts for people, and properties of the machine. */
const omitted = /^(errorMessage|documentation|throttleTimeMs|clusterId|clientHost|logDir|totalBytes|usableBytes)$/;
/** Only the presence of these values is compared. */
const masked = /^(port|producerId|coordinatorEpoch|transactionStartTimeMs|logAppendTimeMs)$/;
const changesMetadata = /^(Create|Alter|Incremental|DeleteTopics|DeleteAcls|Elect|Unregister)/;
const attemptsMax = 500;

/** Records are an hour old, so that their timestamps differ from every time that a broker takes from its clock. */
export const recordTimeMs = Date.now() - 3_600_000;
export const keyTypes = { group: 0, transaction: 1 } as const;

export function hasNoError(response: unknown): boolean {
  return !/"errorCode":[^0]/.test(JSON.stringify(response));
}

/** Sends one sequence of requests and keeps its transcript. Its names end with a suffix of their own. */
export class Session {
  readonly exchanges: Exchange[] = [];
  readonly #target: Target;
  readonly #suffix: string;
  readonly #connections = new Map<string, UserConnection>();
  readonly #topicIds = new Map<string, string[]>();
  /** The stable names of the ids that the cluster has chosen. */
  readonly #aliases = new Map([[zeroUuid, 'no id']]);
  /** The times that brokers have reported from their clocks, in the order of their first appearance. */
  readonly #times = new Set<number>();
  #marks = 0;

  constructor(target: Target, id: string) {
    this.#target = target;
    this.#suffix = `--${id}--`;
  }

  /** The ids of the running brokers, in ascending order. */
  get brokers(): number[] {
    return [...this.#target.brokers.keys()].sort();
  }

  name(base: string): string {
    return base + this.#suffix;
  }

  /** The ids of all topics that have had this name, the oldest first. */
  idsOf(topic: string): readonly string[] {
    return this.#topicIds.get(topic) ?? [];
  }

  /** An id that no topic has. */
  unknownId(topic: string): string {
    const id = hash('md5', topic, 'base64url');
    this.#aliases.set(id, `unknown id of ${topic}`);
    return id;
  }

  async send<Request extends Fields, Response extends Fields>(
    api: Api<Request, Response>,
    request: Encodable<Request>,
    sender: Sender = {},
  ): Promise<Decoded<Response> | undefined> {
    return (await this.race(api, [request], sender))[0];
  }

  /** Sends the requests at once, each on its own connection. Any of them may win, so the responses are sorted. */
  async race<Request extends Fields, Response extends Fields>(
    api: Api<Request, Response>,
    requests: readonly Encodable<Request>[],
    { user = 'root', version = api.versions.max, broker }: Sender = {},
  ): Promise<(Decoded<Response> | undefined)[]> {
    const responses = await Promise.all(
      requests.map((request, i) => this.#connection(user, broker, i).call(api, request, version)),
    );
    const isChange = changesMetadata.test(api.name) && !Object(requests[0]).validateOnly;
    if (isChange) await this.settle();
    if (isChange && /^Create(Topics|Partitions)/.test(api.name)) await this.#learnTopics();
    const texts = responses.map((response) => this.#stableText(response ?? { errorCode: 'closed' })).sort();
    for (const [i, text] of texts.entries()) {
      const request = JSON.parse(this.#stableText(requests[i]));
      this.exchanges.push({
        api: api.name,
        version,
        user,
        isConcurrent: requests.length > 1,
        request,
        response: JSON.parse(text),
      });
    }
    return responses;
  }

  /** Repeats a request, outside the transcript, until its response is the expected one. */
  async until<Request extends Fields, Response extends Fields>(
    api: Api<Request, Response>,
    request: Encodable<Request>,
    isExpected: (response: Decoded<Response>) => boolean,
    broker?: number,
  ): Promise<Decoded<Response>> {
    for (let attempt = 1; ; attempt++) {
      // A broker that is starting refuses connections.
      const response = await this.#connection('root', broker).call(api, request).catch(String);
      if (typeof response === 'object' && isExpected(response)) return response;
      if (attempt === attemptsMax) throw new Error(`${api.name} keeps returning ${JSON.stringify(response)}`);
      await sleep(this.#target.runtime.timers, attempt);
    }
  }

  /** Returns the id of a coordinator when it has loaded its state. */
  async coordinator(keyType: number, key: string): Promise<number> {
    const { coordinators } = await this.until(apis.findCoordinator, { keyType, coordinatorKeys: [key] }, (found) =>
      this.brokers.includes(found.coordinators[0]!.nodeId),
    );
    const { nodeId } = coordinators[0]!;
    const isLoaded = (response: unknown): boolean => !/COORDINATOR|"Prepare/.test(this.#stableText(response));
    if (keyType === keyTypes.group) await this.until(apis.describeGroups, { groups: [key] }, isLoaded, nodeId);
    else await this.until(apis.describeTransactions, { transactionalIds: [key] }, isLoaded, nodeId);
    return nodeId;
  }

  async awaitCoordinators(): Promise<void> {
    await this.coordinator(keyTypes.group, 'any');
    await this.until(
      apis.initProducerId,
      { transactionalId: '--start--', transactionTimeoutMs: 1_000 },
      ({ errorCode }) => errorCode === 0,
      await this.coordinator(keyTypes.transaction, 'any'),
    );
  }

  /** Removes what would affect the next sequence. Other resources remain, and transcripts leave them out. */
  async close(): Promise<void> {
    const root = this.#connection('root');
    await root.call(apis.deleteAcls, { filters: [anyAcl] });
    await root.call(apis.deleteTopics, {
      topics: [...this.#topicIds.keys()].map((name) => ({ name })),
      timeoutMs: 30_000,
    });
    const resources = [
      { resourceType: 4, resourceName: '1', configs: [] },
      // Kafka stores this default when it formats a cluster, and does not let it be removed.
      { resourceType: 4, resourceName: '', configs: [{ name: 'min.insync.replicas', value: '1' }] },
    ];
    await root.call(apis.alterConfigs, { resources, validateOnly: false });
    await this.settle();
    for (const connection of this.#connections.values()) connection.close();
  }

  #connection(user: User, broker = this.brokers[0]!, index = 0): UserConnection {
    const key = `${user} ${broker} ${index}`;
    const connection = this.#connections.get(key) ?? new UserConnection(this.#target, broker, user);
    this.#connections.set(key, connection);
    return connection;
  }

  /**
   * Kafka responds before its broker has applied a change, and shows a batch of changes before all of its components
   * have applied that batch. The second of two further changes is certain to be in a later batch.
   */
  async settle(): Promise<void> {
    const resource = { resourceType: 16, resourceName: '--mark--' };
    for (let i = 0; i < 2; i++) {
      const value = this.name(String(this.#marks++));
      const resources = [{ ...resource, configs: [{ name: 'metrics', value }] }];
      await this.until(apis.alterConfigs, { resources, validateOnly: false }, hasNoError);
      const isMarked = (found: unknown): boolean => JSON.stringify(found).includes(value);
      for (const broker of this.brokers)
        await this.until(apis.describeConfigs, { resources: [resource] }, isMarked, broker);
    }
  }

  /** Also waits until the new partitions have logs. */
  async #learnTopics(): Promise<void> {
    const found = await this.#connection('root').call(apis.metadata, { topics: null });
    for (const { name, topicId, partitions } of found?.topics ?? []) {
      if (name === null) continue;
      for (const broker of this.brokers) {
        const led = partitions.filter(({ leaderId }) => leaderId === broker);
        const topics = [{ name, partitions: led.map(({ partitionIndex }) => ({ partitionIndex, timestamp: -1 })) }];
        if (led.length > 0) await this.until(apis.listOffsets, { topics }, hasNoError, broker);
      }
      if (this.#aliases.has(topicId)) continue;
      this.#aliases.set(topicId, `id ${this.idsOf(name).length + 1} of ${name}`);
      if (name.endsWith(this.#suffix)) this.#topicIds.set(name, [...this.idsOf(name), topicId]);
    }
  }

  #stableTime(timeMs: number): string {
    if (timeMs < recordTimeMs + 60_000) return `time of record ${timeMs - recordTimeMs}`;
    return `time ${[...this.#times.add(timeMs)].indexOf(timeMs)} of a broker`;
  }

  #stableText(message: unknown): string {
    const isOwn = (item: unknown): boolean => {
      const text = JSON.stringify(item);
      return text.includes(this.#suffix) || !/--\w+--"/.test(text);
    };
    const text = JSON.stringify(message, (key, value) => {
      if (omitted.test(key)) return undefined;
      if (masked.test(key)) return value < 0 ? value : 'set';
      // Kafka names a random running broker.
      if (key === 'controllerId') return this.brokers.includes(value) ? this.brokers[0] : value;
      if (/timestamp$/i.test(key) && value >= recordTimeMs) return this.#stableTime(value);
      if (/errorCode$/i.test(key) && typeof value === 'number') return kafkaError(value).name;
      if (value instanceof Uint8Array || value?.type === 'Buffer') return Buffer.from(value).toString('hex');
      if (Array.isArray(value)) return value.filter(isOwn);
      if (typeof value !== 'string') return value?.port > 0 ? { ...value, host: 'set' } : value;
      if (key === 'topicId') return this.#aliases.get(value) ?? 'unused id';
      // A coordinator appends a random id to the client id or the instance id.
      return value.replace(/^(test|instance\d)-[\w-]{22,}$/, 'member of $1');
    });
    return text.replaceAll(this.#suffix, '');
  }
}
