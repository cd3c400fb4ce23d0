import { hash } from 'node:crypto';
import {
  type Api,
  apis,
  type Decoded,
  type Encodable,
  errorCodes,
  type Fields,
  kafkaError,
  zeroUuid,
} from '@naru/kafka-protocol';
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

export interface Sender {
  readonly user?: User;
  readonly version?: number;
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
const masked = /^(port|producerId|transactionStartTimeMs|logAppendTimeMs)$/;
const changesMetadata = /^(Create|Alter|Incremental|DeleteTopics|DeleteAcls|Elect)/;
const attemptsMax = 400;

/** Sends one sequence of requests and keeps its transcript. Its names end with a suffix of their own. */
export class Session {
  readonly exchanges: Exchange[] = [];
  readonly #target: Target;
  readonly #suffix: string;
  readonly #connections = new Map<string, UserConnection>();
  readonly #topicIds = new Map<string, string[]>();
  /** The stable names of the ids that the cluster has chosen. */
  readonly #aliases = new Map([[zeroUuid, 'no id']]);
  #marks = 0;

  constructor(target: Target, id: string) {
    this.#target = target;
    this.#suffix = `--${id}--`;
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
    { user = 'root', version = api.versions.max }: Sender = {},
  ): Promise<(Decoded<Response> | undefined)[]> {
    const responses = await Promise.all(
      requests.map((request, i) => this.#connection(user, i).call(api, request, version)),
    );
    if (changesMetadata.test(api.name)) await this.#settle();
    if (/^Create(Topics|Partitions)/.test(api.name)) await this.#learnTopics();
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
  ): Promise<void> {
    for (let attempt = 1; attempt <= attemptsMax; attempt++) {
      const response = await this.#connection('root').call(api, request);
      if (response !== undefined && isExpected(response)) return;
      await sleep(this.#target.runtime.timers, attempt);
    }
    throw new Error(`${api.name} did not return the expected response`);
  }

  async awaitCoordinators(): Promise<void> {
    for (const keyType of [0, 1]) {
      await this.until(
        apis.findCoordinator,
        { keyType, coordinatorKeys: ['any'] },
        ({ coordinators }) => coordinators[0]?.errorCode === 0,
      );
    }
    await this.until(
      apis.describeGroups,
      { groups: ['any'] },
      ({ groups }) => groups[0]?.errorCode === errorCodes.GROUP_ID_NOT_FOUND,
    );
    await this.until(
      apis.initProducerId,
      { transactionalId: '--start--', transactionTimeoutMs: 1_000 },
      ({ errorCode }) => errorCode === 0,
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
    await this.#settle();
    for (const connection of this.#connections.values()) connection.close();
  }

  #connection(user: User, index = 0): UserConnection {
    const key = `${user} ${index}`;
    const connection = this.#connections.get(key) ?? new UserConnection(this.#target, user);
    this.#connections.set(key, connection);
    return connection;
  }

  /**
   * Kafka responds before its broker has applied a change, and shows a batch of changes before all of its components
   * have applied that batch. The second of two further changes is certain to be in a later batch.
   */
  async #settle(): Promise<void> {
    const resource = { resourceType: 16, resourceName: '--mark--' };
    for (let i = 0; i < 2; i++) {
      const value = this.name(String(this.#marks++));
      const resources = [{ ...resource, configs: [{ name: 'metrics', value }] }];
      await this.#connection('root').call(apis.alterConfigs, { resources, validateOnly: false });
      await this.until(apis.describeConfigs, { resources: [resource] }, (found) =>
        JSON.stringify(found).includes(value),
      );
    }
  }

  /** Also waits until the new partitions have logs. */
  async #learnTopics(): Promise<void> {
    const found = await this.#connection('root').call(apis.metadata, { topics: null });
    for (const { name, topicId, partitions } of found?.topics ?? []) {
      if (name === null) continue;
      const topics = [
        { name, partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, timestamp: -1 })) },
      ];
      await this.until(apis.listOffsets, { topics }, (listed) => !/"errorCode":[^0]/.test(JSON.stringify(listed)));
      if (this.#aliases.has(topicId)) continue;
      this.#aliases.set(topicId, `id ${this.idsOf(name).length + 1} of ${name}`);
      if (name.endsWith(this.#suffix)) this.#topicIds.set(name, [...this.idsOf(name), topicId]);
    }
  }

  #stableText(message: unknown): string {
    const isOwn = (item: unknown): boolean => {
      const text = JSON.stringify(item);
      return text.includes(this.#suffix) || !/--\w+--"/.test(text);
    };
    const text = JSON.stringify(message, (key, value) => {
      if (omitted.test(key)) return undefined;
      if (masked.test(key)) return value < 0 ? value : 'set';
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
