import { apis, errorCodes, kafkaError, type RequestOf } from '@naru/kafka-protocol';
import { type Brokers, Connections } from '../transactions/error-codes/wire-producer.ts';

export const [gap, accept, release, reject, renew] = [0, 1, 2, 3, 4] as const;
export type Batch = readonly [firstOffset: number, lastOffset: number, ...types: number[]];
export type FetchFields = Partial<RequestOf<typeof apis.shareFetch>>;
export type HeartbeatFields = Partial<RequestOf<typeof apis.shareGroupHeartbeat>>;

/** The group and the topic of a member. */
interface MemberStage {
  readonly brokers: Brokers;
  readonly name: string;
  readonly topicId: string;
  readonly coordinatorId: number;
  readonly connections: Connections;
  until(what: string, condition: () => Promise<boolean>): Promise<void>;
}

interface Acquired {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly deliveryCount: number;
}

interface PartitionResult {
  readonly errorCode: number;
  readonly acknowledgeErrorCode?: number;
  readonly currentLeader: { readonly leaderId: number };
  readonly acquiredRecords?: readonly Acquired[];
}

interface SessionResponse {
  readonly errorCode: number;
  readonly acquisitionLockTimeoutMs: number;
  readonly responses: readonly { readonly partitions: readonly PartitionResult[] }[];
  readonly nodeEndpoints: readonly { readonly nodeId: number }[];
}

/** A member of a share group that sends single requests and returns a summary of each response. */
export class WireMember {
  memberEpoch = 0;
  sessionEpoch = 0;
  version = 2;
  brokerId = 1;
  lastResponse: SessionResponse | undefined;
  readonly ids: { readonly groupId: string; readonly memberId: string };
  readonly #stage: MemberStage;
  #connections: Connections;

  constructor(stage: MemberStage, memberId: string) {
    this.#stage = stage;
    this.ids = { groupId: stage.name, memberId };
    this.#connections = new Connections(stage.brokers);
  }

  disconnect(): void {
    this.#connections.close();
    this.#connections = new Connections(this.#stage.brokers);
  }

  async heartbeat(fields: HeartbeatFields = {}) {
    const { memberEpoch = this.memberEpoch } = fields;
    const subscribedTopicNames = memberEpoch === 0 ? [this.#stage.name] : null;
    const request = { ...this.ids, memberEpoch, subscribedTopicNames, ...fields };
    const { connections, coordinatorId } = this.#stage;
    const response = await connections.call(coordinatorId, apis.shareGroupHeartbeat, 1, request);
    if (response.errorCode === errorCodes.NONE) this.memberEpoch = response.memberEpoch;
    return response;
  }

  awaitAssignment(count: number, fields: HeartbeatFields = {}): Promise<void> {
    return this.#stage.until(`an assignment of ${count} partitions`, async () => {
      const { assignment } = await this.heartbeat(fields);
      return assignment?.topicPartitions.flatMap(({ partitions }) => partitions).length === count;
    });
  }

  async leave(): Promise<void> {
    await this.acknowledge([], { shareSessionEpoch: -1, topics: [] });
    // Kafka's leader does not notice a reset while a connection of the group remains open.
    this.disconnect();
    await this.heartbeat({ memberEpoch: -1 });
  }

  topics(batches: readonly Batch[], partitionIndex = 0, topicId = this.#stage.topicId) {
    const all = batches.map(([firstOffset, lastOffset, ...acknowledgeTypes]) => ({
      firstOffset,
      lastOffset,
      acknowledgeTypes,
      hasLetters: false,
    }));
    return [{ topicId, partitions: [{ partitionIndex, batches: all }] }];
  }

  async fetch(fields: FetchFields = {}, batches: readonly Batch[] = []): Promise<string> {
    const limits = { maxWaitMs: 1_500, minBytes: 1, maxRecords: 500, batchSize: 500 };
    const request = { ...this.#request(batches), ...limits, ...fields };
    return this.#note(request, await this.#connections.call(this.brokerId, apis.shareFetch, this.version, request));
  }

  /** Fetches until records arrive. */
  async take(fields: FetchFields = {}): Promise<string> {
    let summary = '';
    for (let attempt = 0; attempt < 20; attempt++) {
      summary = await this.fetch(fields);
      if (summary.includes('#')) return summary;
    }
    throw new Error(`no records arrived: ${summary}`);
  }

  async acknowledge(batches: readonly Batch[], fields: FetchFields = {}): Promise<string> {
    const request = { ...this.#request(batches), ...fields };
    return this.#note(
      request,
      await this.#connections.call(this.brokerId, apis.shareAcknowledge, this.version, request),
    );
  }

  #request(batches: readonly Batch[]) {
    return { ...this.ids, shareSessionEpoch: this.sessionEpoch, topics: this.topics(batches) };
  }

  #note(request: { readonly shareSessionEpoch: number }, response: SessionResponse): string {
    this.lastResponse = response;
    if (response.errorCode !== errorCodes.NONE) return `request ${kafkaError(response.errorCode).name}`;
    this.sessionEpoch = request.shareSessionEpoch + 1;
    const results = response.responses.flatMap(({ partitions }) => partitions.flatMap(summarize));
    return [...results, ...response.nodeEndpoints.map(({ nodeId }) => `endpoint ${nodeId}`)].join(', ') || 'NONE';
  }
}

function summarize({
  errorCode,
  acknowledgeErrorCode,
  currentLeader,
  acquiredRecords = [],
}: PartitionResult): string[] {
  // Brokers may split a range at any offset.
  const ranges: Acquired[] = [];
  for (const range of acquiredRecords) {
    const last = ranges.at(-1);
    const continues = last?.deliveryCount === range.deliveryCount && last.lastOffset + 1 === range.firstOffset;
    if (continues) ranges[ranges.length - 1] = { ...last, lastOffset: range.lastOffset };
    else ranges.push(range);
  }
  return [
    ...(errorCode ? [kafkaError(errorCode).name] : []),
    ...(acknowledgeErrorCode ? [`acknowledgement ${kafkaError(acknowledgeErrorCode).name}`] : []),
    ...(errorCode === errorCodes.NOT_LEADER_OR_FOLLOWER ? [`leader ${currentLeader.leaderId}`] : []),
    ...ranges.map(({ firstOffset, lastOffset, deliveryCount }) => `${firstOffset}-${lastOffset}#${deliveryCount}`),
  ];
}
