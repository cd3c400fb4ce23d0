import { type Api, apis, type Decoded, type Encodable, errorCodes, type Fields } from '@naru/kafka-protocol';
import { BatchBuilder } from '@naru/record';
import { type Address, type Runtime, sleep } from '@naru/runtime';
import { KafkaPeer } from '../../../../services/broker/src/listeners/testing/kafka-peer.ts';

/** A cluster of Apache Kafka or of Naru with the brokers 1, 2 and 3. */
export interface Brokers {
  readonly runtime: Pick<Runtime, 'network' | 'timers' | 'clock'>;
  addressOf(brokerId: number): Address;
  kill(brokerId: number): void | Promise<void>;
}

/** The broker that leads the topic and coordinates the group. */
export const leaderId = 1;
/** The broker that coordinates the transactions. */
export const coordinatorId = 2;
export const topic = 'orders';
/** The only member of the group. */
export const memberId = 'member';

export interface Resources {
  readonly topicId: string;
  readonly groupId: string;
  /** A group that has the same coordinator but does not exist. */
  readonly absentGroupId: string;
}

type OffsetFields = Partial<{
  name: string;
  topicId: string;
  partitionIndex: number;
  committedMetadata: string;
  groupId: string;
  generationId: number;
  memberId: string;
}>;

const pollMs = 20;
const attemptsMax = 1_200;

/** Repeats `attempt` until it has a result. */
export async function until<T>(brokers: Brokers, what: string, attempt: () => Promise<T | undefined>): Promise<T> {
  for (let i = 0; i < attemptsMax; i++) {
    const result = await attempt();
    if (result !== undefined) return result;
    await sleep(brokers.runtime.timers, Math.min(1_000, 100 * (i + 1)));
  }
  throw new Error(`timed out waiting for ${what}`);
}

/** One connection to each broker. */
export class Connections {
  readonly brokers: Brokers;
  readonly #peers = new Map<number, KafkaPeer>();

  constructor(brokers: Brokers) {
    this.brokers = brokers;
  }

  async call<Request extends Fields, Response extends Fields>(
    brokerId: number,
    api: Api<Request, Response>,
    version: number,
    request: Encodable<Request>,
  ): Promise<Decoded<Response>> {
    const { network, timers } = this.brokers.runtime;
    // A broker may still be starting.
    const connect = () => KafkaPeer.connect(network, this.brokers.addressOf(brokerId)).catch(() => undefined);
    const peer = this.#peers.get(brokerId) ?? (await until(this.brokers, `broker ${brokerId}`, connect));
    this.#peers.set(brokerId, peer);
    const id = peer.send(api, version, request);
    for (;;) {
      await sleep(timers, pollMs);
      const response = peer.response(api, version, id);
      if (response !== undefined) return response;
      if (peer.isClosed) throw new Error(`${api.name} v${version}: the connection was closed`);
    }
  }

  close(): void {
    for (const peer of this.#peers.values()) peer.connection.destroy();
  }
}

export interface Identity {
  readonly producerId: number;
  readonly producerEpoch: number;
}

/** A transactional producer that sends single requests and returns their error codes. */
export class WireProducer {
  readonly connections: Connections;
  readonly protocol: 1 | 2;
  readonly resources: Resources;
  readonly transactionalId: string;
  identity: Identity = { producerId: -1, producerEpoch: -1 };
  /** The identity in the last successful response. The producer uses it only after `adopt`. */
  received: Identity = this.identity;
  /** The brokers to which the producer sends the requests for the two coordinators. */
  coordinators = { transaction: coordinatorId, group: leaderId };
  readonly #sequences = new Map<string, number>();

  constructor(brokers: Brokers, protocol: 1 | 2, transactionalId: string, resources: Resources) {
    this.connections = new Connections(brokers);
    this.protocol = protocol;
    this.transactionalId = transactionalId;
    this.resources = resources;
  }

  get #own() {
    return { transactionalId: this.transactionalId, ...this.identity };
  }

  adopt(): void {
    this.identity = this.received;
  }

  async init(version: number, claim?: Identity, transactionTimeoutMs = 600_000): Promise<number> {
    const request = { transactionalId: this.transactionalId, transactionTimeoutMs, ...claim };
    return this.#note(
      await this.connections.call(this.coordinators.transaction, apis.initProducerId, version, request),
    );
  }

  async addPartition(version: number, partition = 0): Promise<number> {
    const request = { ...this.#own, topics: [{ name: topic, partitions: [partition] }] };
    const at = this.coordinators.transaction;
    return firstCode(await this.connections.call(at, apis.addPartitionsToTxn, version, request));
  }

  /** Versions 4 and later, with which partition leaders register or verify a partition. */
  async addAsBroker(version: number, verifyOnly: boolean): Promise<number> {
    const transactions = [{ ...this.#own, verifyOnly, topics: [{ name: topic, partitions: [0] }] }];
    const at = this.coordinators.transaction;
    const response = await this.connections.call(at, apis.addPartitionsToTxn, version, { transactions });
    return response.errorCode || firstCode(response.transactions[0] ?? { topics: [] });
  }

  async addOffsets(version: number, groupId = this.resources.groupId): Promise<number> {
    const request = { ...this.#own, groupId };
    const at = this.coordinators.transaction;
    return (await this.connections.call(at, apis.addOffsetsToTxn, version, request)).errorCode;
  }

  async produce(version: number, index = 0): Promise<number> {
    const key = `${this.identity.producerId} ${this.identity.producerEpoch} ${index}`;
    const baseSequence = this.#sequences.get(key) ?? 0;
    const builder = new BatchBuilder({ ...this.identity, baseSequence, isTransactional: true });
    builder.append(null, Buffer.from('value'), this.connections.brokers.runtime.clock.wallMs());
    const topics = [{ name: topic, partitions: [{ index, records: Buffer.from(builder.close()) }] }];
    const request = { transactionalId: this.transactionalId, acks: -1, timeoutMs: 30_000, topics };
    const code = firstCode(await this.connections.call(leaderId, apis.produce, version, request));
    if (code === errorCodes.NONE) this.#sequences.set(key, baseSequence + 1);
    return code;
  }

  async commitOffset(version: number, fields: OffsetFields = {}): Promise<number> {
    const { name = topic, topicId = this.resources.topicId, partitionIndex = 0, committedMetadata = '' } = fields;
    const topics = [{ name, topicId, partitions: [{ partitionIndex, committedOffset: 1, committedMetadata }] }];
    const request = { ...this.#own, groupId: this.resources.groupId, ...fields, topics };
    return firstCode(await this.connections.call(this.coordinators.group, apis.txnOffsetCommit, version, request));
  }

  async end(version: number, committed: boolean): Promise<number> {
    const request = { ...this.#own, committed };
    return this.#note(await this.connections.call(this.coordinators.transaction, apis.endTxn, version, request));
  }

  /** Waits until the coordinator reports this state. The state of an unknown transactional id is empty. */
  async reach(state: string): Promise<void> {
    const request = { transactionalIds: [this.transactionalId] };
    await until(this.connections.brokers, `the state '${state}'`, async () => {
      const described = await this.connections.call(coordinatorId, apis.describeTransactions, 0, request);
      return described.transactionStates[0]?.transactionState === state || undefined;
    });
  }

  #note({ errorCode, producerId, producerEpoch }: Identity & { readonly errorCode: number }): number {
    if (errorCode === errorCodes.NONE && producerId >= 0) this.received = { producerId, producerEpoch };
    return errorCode;
  }
}

function firstCode(response: {
  readonly topics: readonly { readonly partitions: readonly { readonly errorCode: number }[] }[];
}): number {
  const code = response.topics[0]?.partitions[0]?.errorCode;
  if (code === undefined) throw new Error('the response has no partition');
  return code;
}
