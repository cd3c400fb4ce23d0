import { apis, type Encodable, errorCodes, kafkaError } from '@naru/kafka-protocol';
import { shareMethods, type shares } from '@naru/rpc';
import { call, cluster, connect, idOf, start, topic } from '../../../../../tests/simulation/kafka-wire/wire-world.ts';
import type { KafkaPeer } from '../../listeners/testing/kafka-peer.ts';

type FetchFields = Partial<Encodable<typeof apis.shareFetch.request.fields>>;
export type Ack = readonly [firstOffset: number, lastOffset: number, ...types: number[]];

export const groupId = 'g';
export const nameOf = (errorCode = 0): string => kafkaError(errorCode).name;
export const leaderId = (): number => cluster.leaderOf(topic, 0) as number;
export const leader = () => cluster.broker(leaderId()).shares;

/** For example `0-4 7#2`: five records in their first delivery, and one in its second. */
function textOf(ranges: readonly Omit<shares.AcquiredRecords, 'isSuspect' | 'isExhausted'>[] = []): string {
  const words = ranges.map(
    ({ firstOffset: first, lastOffset: last, deliveryCount: count }) =>
      `${first}${last > first ? `-${last}` : ''}${count > 1 ? `#${count}` : ''}`,
  );
  return words.join(' ');
}

/** Starts a cluster with a share group that reads the topic from its start. */
export async function startGroup(brokerConfig: Record<string, unknown> = {}, brokers = 1): Promise<void> {
  await start({ 'offsets.topic.num.partitions': 1, ...brokerConfig }, brokers);
  await configure({ 'share.auto.offset.reset': 'earliest' });
  await call(apis.findCoordinator, 4, { keyType: 0, coordinatorKeys: [groupId] });
  await heartbeat(0);
}

export async function heartbeat(memberEpoch: 0 | -1): Promise<void> {
  const at = await connect(await cluster.untilLed('__consumer_offsets', 0));
  const request = { groupId, memberId: 'a', memberEpoch, subscribedTopicNames: [topic] };
  await cluster.sim.runFor(200);
  const { errorCode } = await call(apis.shareGroupHeartbeat, 1, request, at);
  if (errorCode !== errorCodes.NONE) throw new Error(nameOf(errorCode));
}

export async function configure(values: Record<string, string>, of: 'group' | 'topic' = 'group'): Promise<void> {
  const configs = Object.entries(values).map(([name, value]) => ({ name, configOperation: 0, value }));
  const resource =
    of === 'group' ? { resourceType: 32, resourceName: groupId } : { resourceType: 2, resourceName: topic };
  const { responses } = await call(
    apis.incrementalAlterConfigs,
    1,
    { resources: [{ ...resource, configs }], validateOnly: false },
    await connect(leaderId()),
  );
  if (responses[0]?.errorCode !== errorCodes.NONE) throw new Error(responses[0]?.errorMessage ?? '');
}

/** A member that fetches partition 0 in Kafka's protocol. */
export class KafkaMember {
  epoch = 0;
  readonly peer: KafkaPeer;
  readonly #memberId: string;
  readonly #topicId = idOf(topic);

  constructor(memberId: string, peer: KafkaPeer) {
    this.#memberId = memberId;
    this.peer = peer;
  }

  static async connect(memberId: string, brokerId = leaderId()): Promise<KafkaMember> {
    return new KafkaMember(memberId, await connect(brokerId));
  }

  async fetch(fields: FetchFields, ...acks: Ack[]) {
    const limits = { maxRecords: 500, batchSize: 500, maxWaitMs: 500, shareAcquireMode: 1 };
    const response = await call(apis.shareFetch, 2, { ...this.#request(acks), ...limits, ...fields }, this.peer);
    if (response.errorCode === errorCodes.NONE) this.epoch++;
    return response;
  }

  /** Returns the acquired ranges, or the name of the error. */
  async take(maxRecords: number, fields: FetchFields = {}, ...acks: Ack[]): Promise<string> {
    const { errorCode, responses } = await this.fetch({ maxRecords, ...fields }, ...acks);
    const result = responses[0]?.partitions[0];
    const code = errorCode || result?.errorCode || result?.acknowledgeErrorCode;
    return code ? nameOf(code) : textOf(result?.acquiredRecords);
  }

  async acknowledge(acks: Ack[], fields: FetchFields = {}): Promise<string> {
    const { errorCode, responses } = await call(
      apis.shareAcknowledge,
      2,
      { ...this.#request(acks), ...fields },
      this.peer,
    );
    if (errorCode === errorCodes.NONE) this.epoch++;
    return nameOf(errorCode || responses[0]?.partitions[0]?.errorCode);
  }

  #request(acks: Ack[]) {
    const batches = acks.map(([firstOffset, lastOffset, ...acknowledgeTypes]) => ({
      firstOffset,
      lastOffset,
      acknowledgeTypes,
    }));
    const topics = [{ topicId: this.#topicId, partitions: [{ partitionIndex: 0, batches }] }];
    return { groupId, memberId: this.#memberId, shareSessionEpoch: this.epoch, topics };
  }
}

/** A member that fetches partition 0 over gRPC. */
export async function streamMember(memberId: string, writesDeadLetters = false, revision = 1) {
  const channel = await cluster.sim.complete(cluster.rpc.connect(cluster.addressOf(leaderId())));
  const stream = channel.open(shareMethods.shareFetch);
  const responses: shares.ShareFetchResponse[] = [];
  const topicId = idOf(topic);
  stream.handle({ onMessage: (response) => responses.push(response), onClose: () => {} });
  const empty = { start: undefined, requestId: 1, added: [], forgotten: [], acknowledgements: [], demand: undefined };
  const send = (fields: Partial<shares.ShareFetchRequest>) => stream.send({ ...empty, ...fields });
  const demand = (maxRecords: number, fields: Partial<shares.ShareDemand> = {}) =>
    send({ demand: { maxRecords, maxBytes: 1_000_000, maxWaitMs: 500, held: [], refusesSuspect: false, ...fields } });
  const next = async (): Promise<shares.ShareFetchResponse> => {
    await cluster.sim.runUntil(() => responses.length > 0);
    return responses.shift() as shares.ShareFetchResponse;
  };
  const nextText = async (): Promise<string> => {
    const { errorCode, partitions, isDelivery } = await next();
    const code = errorCode || partitions[0]?.errorCode;
    return code || !isDelivery ? nameOf(code) : textOf(partitions[0]?.acquired);
  };
  const take: (...limits: Parameters<typeof demand>) => Promise<string> = (...limits) => {
    demand(...limits);
    return nextText();
  };
  const acknowledge = (firstOffset: number, lastOffset: number, type: number, delayMs?: number): Promise<string> => {
    send({ acknowledgements: [{ topicId, partition: 0, ranges: [{ firstOffset, lastOffset, type, delayMs }] }] });
    return nextText();
  };
  const crash = (): Promise<unknown> => {
    stream.fail();
    return cluster.sim.runFor(100);
  };
  send({
    start: { groupId, memberId, clientId: '', writesDeadLetters, revision },
    added: [{ topicId, topic: '', partitions: [0] }],
  });
  return { responses, send, demand, next, nextText, take, acknowledge, crash };
}
