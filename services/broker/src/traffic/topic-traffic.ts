import { Distribution, Meter } from '@naru/observability';

/** The client traffic of one topic or of all topics. */
export class TopicTraffic {
  readonly topic: string;
  readonly messagesIn: Meter;
  /** Offsets that consumers have read. This includes transaction markers and the gaps of compacted topics. */
  readonly messagesOut: Meter;
  readonly bytesIn: Meter;
  readonly bytesOut: Meter;
  /** Records that the leader rejected. */
  readonly bytesRejected: Meter;
  readonly produceRequests: Meter;
  readonly failedProduceRequests: Meter;
  readonly fetchRequests: Meter;
  readonly failedFetchRequests: Meter;

  constructor(topic: string, all?: TopicTraffic) {
    this.topic = topic;
    this.messagesIn = new Meter(all?.messagesIn);
    this.messagesOut = new Meter(all?.messagesOut);
    this.bytesIn = new Meter(all?.bytesIn);
    this.bytesOut = new Meter(all?.bytesOut);
    this.bytesRejected = new Meter(all?.bytesRejected);
    this.produceRequests = new Meter(all?.produceRequests);
    this.failedProduceRequests = new Meter(all?.failedProduceRequests);
    this.fetchRequests = new Meter(all?.fetchRequests);
    this.failedFetchRequests = new Meter(all?.failedFetchRequests);
  }
}

/** Counts the client traffic of a broker's replicas by topic, and their replication traffic. */
export class ReplicaTraffic {
  readonly all = new TopicTraffic('');
  readonly isrShrinks = new Meter();
  readonly isrExpands = new Meter();
  /** Records that this broker fetched as a follower, and that it sent to followers. */
  readonly replicationBytesIn = new Meter();
  readonly replicationBytesOut = new Meter();
  /** Records of a partition that one sync made durable. */
  readonly syncedRecords = new Distribution();
  readonly #topics = new Map<string, TopicTraffic>();

  get topics(): Iterable<TopicTraffic> {
    return this.#topics.values();
  }

  ofTopic({ topic, topicId }: { readonly topic: string; readonly topicId: string }): TopicTraffic {
    const known = this.#topics.get(topicId);
    if (known !== undefined) return known;
    const traffic = new TopicTraffic(topic, this.all);
    this.#topics.set(topicId, traffic);
    return traffic;
  }

  /** This broker has no replica of the topic any more. */
  forget(topicId: string): void {
    this.#topics.delete(topicId);
  }

  isrChanged(from: number, to: number): void {
    if (to < from) this.isrShrinks.add();
    else if (to > from) this.isrExpands.add();
  }
}
