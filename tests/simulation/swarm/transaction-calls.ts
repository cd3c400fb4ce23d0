import {
  type Api,
  apis,
  type Decoded,
  decodeResponse,
  type Encodable,
  encodeRequest,
  errorCodes,
  type Fields,
  FrameSplitter,
} from '@naru/kafka-protocol';
import { type broker, brokerMethods, createRpc, groupMethods, type RpcChannel, transactionMethods } from '@naru/rpc';
import type { Runtime } from '@naru/runtime';
import { partitionOf } from '../../../services/broker/src/state-topics/key-partition.ts';
import type { TransactionProtocol } from './parameters.ts';
import { clientPort } from './world.ts';

type Producer = broker.Producer;

export interface PartitionBatch {
  readonly topic: string;
  readonly partition: number;
  readonly records: Uint8Array;
}

export interface GroupOffset {
  readonly group: string;
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

/** Locates the brokers to which requests are sent. */
export interface Leaders {
  readonly brokerIds: readonly number[];
  readonly control: { stateOf(topic: string, partition: number): { readonly leader: number } | undefined };
}

interface WithProducer {
  readonly errorCode: number;
  /** The new producer id and epoch, or undefined if they are unchanged. */
  readonly producer?: Producer | undefined;
}

/** No response has arrived. The request may have been executed, or may be executed later. */
export class NoAnswer extends Error {
  override readonly name = 'NoAnswer';
}

const timeoutMs = 2_000;
const frameBytesMax = 1_000_000;
const acksAll = -1;
const [groupKey, transactionKey] = [0, 1];

/** The requests of one transactional producer, each on a connection of its own. They reject with `NoAnswer`. */
export class TransactionCalls {
  readonly protocol: TransactionProtocol;
  readonly #world: Leaders;
  readonly #runtime: Runtime;
  readonly #transactionalId: string;

  constructor(
    world: Leaders,
    runtime: Runtime,
    { transactionalId, protocol }: { readonly transactionalId: string; readonly protocol: TransactionProtocol },
  ) {
    this.protocol = protocol;
    this.#world = world;
    this.#runtime = runtime;
    this.#transactionalId = transactionalId;
  }

  async begin(transactionTimeoutMs: number, claim: Producer | undefined): Promise<WithProducer> {
    const transactionalId = this.#transactionalId;
    const host = await this.#coordinatorOf(transactionKey, transactionalId);
    const { errorCode, producerId, producerEpoch } =
      this.protocol === 'ours'
        ? await this.#ask(host, (channel) => {
            const request = { transactionalId, transactionTimeoutMs, current: claim };
            return channel.call(brokerMethods.initProducerId, request, { timeoutMs });
          })
        : await this.#askKafka(host, apis.initProducerId, this.protocol === 'first' ? 4 : 5, {
            transactionalId,
            transactionTimeoutMs,
            producerId: claim?.id ?? -1,
            producerEpoch: claim?.epoch ?? -1,
          });
    return { errorCode, producer: { id: producerId, epoch: producerEpoch } };
  }

  /** Registers partitions, which only clients of the first protocol do. */
  async addPartitions(producer: Producer, topic: string, partitions: readonly number[]): Promise<number> {
    if (this.protocol !== 'first') return errorCodes.NONE;
    const host = await this.#coordinatorOf(transactionKey, this.#transactionalId);
    const request = { ...this.#fieldsOf(producer), topics: [{ name: topic, partitions: [...partitions] }] };
    const { topics } = await this.#askKafka(host, apis.addPartitionsToTxn, 3, request);
    const codes = topics.flatMap((each) => each.partitions.map(({ errorCode }) => errorCode));
    return codes.find((code) => code !== errorCodes.NONE && code !== errorCodes.OPERATION_NOT_ATTEMPTED) ?? 0;
  }

  async produce({ topic, partition, records }: PartitionBatch): Promise<number> {
    const transactionalId = this.#transactionalId;
    const host = this.#leaderOf(topic, partition);
    const common = { acks: acksAll, timeoutMs: timeoutMs / 2, transactionalId };
    if (this.protocol === 'ours') {
      const partitions = [{ topic, topicId: '', partition, records }];
      return this.#ask(host, (channel) => this.#produceOn(channel, { ...common, correlationId: 1, partitions }));
    }
    const { topics } = await this.#askKafka(host, apis.produce, this.protocol === 'first' ? 11 : 12, {
      ...common,
      topics: [{ name: topic, partitions: [{ index: partition, records }] }],
    });
    return topics[0]?.partitions[0]?.errorCode ?? -1;
  }

  /** Commits an offset with the transaction. */
  async commitOffset(producer: Producer, { group, topic, partition, offset }: GroupOffset): Promise<number> {
    const transactionalId = this.#transactionalId;
    if (this.protocol === 'first') {
      const host = await this.#coordinatorOf(transactionKey, transactionalId);
      const request = { ...this.#fieldsOf(producer), groupId: group };
      const { errorCode } = await this.#askKafka(host, apis.addOffsetsToTxn, 3, request);
      if (errorCode !== errorCodes.NONE) return errorCode;
    }
    const host = await this.#coordinatorOf(groupKey, group);
    if (this.protocol === 'ours') {
      const offsets = [{ topic, partition, offset, leaderEpoch: -1, metadata: '' }];
      const commit = { groupId: group, generationId: -1, memberId: '', groupInstanceId: '', offsets };
      const answer = await this.#ask(host, (channel) => {
        const request = { transactionalId, producer, commit };
        return channel.call(transactionMethods.commitTransactionOffsets, request, { timeoutMs });
      });
      return answer.offsets[0]?.errorCode ?? answer.errorCode;
    }
    const partitions = [{ partitionIndex: partition, committedOffset: offset, committedMetadata: '' }];
    const { topics } = await this.#askKafka(host, apis.txnOffsetCommit, this.protocol === 'first' ? 3 : 5, {
      ...this.#fieldsOf(producer),
      groupId: group,
      topics: [{ name: topic, partitions }],
    });
    return topics[0]?.partitions[0]?.errorCode ?? -1;
  }

  async end(producer: Producer, committed: boolean): Promise<WithProducer> {
    const transactionalId = this.#transactionalId;
    const host = await this.#coordinatorOf(transactionKey, transactionalId);
    if (this.protocol === 'ours') {
      const { errorCode, next } = await this.#ask(host, (channel) => {
        const request = { transactionalId, producer, committed };
        return channel.call(transactionMethods.endTransaction, request, { timeoutMs });
      });
      return { errorCode, producer: next };
    }
    const request = { ...this.#fieldsOf(producer), committed };
    if (this.protocol === 'first') return this.#askKafka(host, apis.endTxn, 3, request);
    const { errorCode, producerId: id, producerEpoch: epoch } = await this.#askKafka(host, apis.endTxn, 5, request);
    return { errorCode, producer: { id, epoch } };
  }

  /** The offset from which a new owner of the partition continues; 0 without one. */
  async committedOffset({ group, topic, partition }: Omit<GroupOffset, 'offset'>): Promise<Committed> {
    const host = await this.#coordinatorOf(groupKey, group);
    const member = { groupId: group, memberId: '', generationId: -1, allPartitions: false, requireStable: true };
    const answer = await this.#ask(host, (channel) => {
      const request = { ...member, partitions: [{ topic, partition }] };
      return channel.call(groupMethods.offsetFetch, request, { timeoutMs });
    });
    const [found] = answer.offsets;
    const errorCode = answer.errorCode === errorCodes.NONE ? (found?.errorCode ?? 0) : answer.errorCode;
    return { errorCode, offset: Math.max(0, found?.offset ?? 0) };
  }

  #fieldsOf({ id, epoch }: Producer): { transactionalId: string; producerId: number; producerEpoch: number } {
    return { transactionalId: this.#transactionalId, producerId: id, producerEpoch: epoch };
  }

  #leaderOf(topic: string, partition: number): string {
    const leader = this.#world.control.stateOf(topic, partition)?.leader ?? -1;
    if (leader < 0) throw new NoAnswer(`${topic}-${partition} has no leader`);
    return `b${leader}`;
  }

  /** The leader of the partition that stores the key. The first lookup causes a broker to create the topic. */
  async #coordinatorOf(keyType: number, key: string): Promise<string> {
    const topic = keyType === groupKey ? '__consumer_offsets' : '__transaction_state';
    const { control, brokerIds } = this.#world;
    let count = 0;
    while (control.stateOf(topic, count) !== undefined) count++;
    if (count > 0) return this.#leaderOf(topic, partitionOf(key, count));
    const host = `b${brokerIds[this.#runtime.random.nextInt(brokerIds.length)]}`;
    const request = { keyType, coordinatorKeys: [key] };
    const { coordinators } = await this.#askKafka(host, apis.findCoordinator, 4, request);
    const found = coordinators[0]?.nodeId ?? -1;
    if (found < 0) throw new NoAnswer(`no coordinator for ${key}`);
    return `b${found}`;
  }

  async #ask<Answer>(host: string, use: (channel: RpcChannel) => Promise<Answer>): Promise<Answer> {
    try {
      const channel = await createRpc(this.#runtime).connect({ host, port: clientPort }, { timeoutMs });
      return await use(channel).finally(() => channel.close());
    } catch (error) {
      throw new NoAnswer(`${host}: ${error}`);
    }
  }

  #produceOn(channel: RpcChannel, request: broker.ProduceRequest): Promise<number> {
    return new Promise((resolve, reject) => {
      const stream = channel.open(brokerMethods.produce);
      const timer = this.#runtime.timers.after(timeoutMs, () => stream.fail());
      stream.handle({
        onMessage: ({ partitions }) => {
          timer.cancel();
          resolve(partitions[0]?.errorCode ?? -1);
        },
        onClose: (error) => {
          timer.cancel();
          reject(error ?? new NoAnswer('the stream has ended'));
        },
      });
      stream.send(request);
    });
  }

  async #askKafka<Request extends Fields, Response extends Fields>(
    host: string,
    api: Api<Request, Response>,
    version: number,
    request: Encodable<Request>,
  ): Promise<Decoded<Response>> {
    const { network, timers } = this.#runtime;
    const connection = await network.connect({ host, port: clientPort }, { timeoutMs }).catch((error: unknown) => {
      throw new NoAnswer(`${host}: ${error}`);
    });
    return new Promise((resolve, reject) => {
      const splitter = new FrameSplitter(frameBytesMax);
      const timer = timers.after(timeoutMs, () => connection.destroy());
      connection.handle({
        onData: (bytes) => {
          splitter.push(bytes);
          const frame = splitter.next();
          if (frame === undefined) return;
          resolve(decodeResponse(api, version, frame).response);
          connection.end();
        },
        onClose: (error) => {
          timer.cancel();
          reject(new NoAnswer(`${host}, ${api.name}: ${error}`));
        },
      });
      connection.write([Buffer.concat(encodeRequest(api, version, 1, 'copier', request))]);
    });
  }
}

interface Committed {
  readonly errorCode: number;
  readonly offset: number;
}
