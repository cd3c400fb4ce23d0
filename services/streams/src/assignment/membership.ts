import {
  type Consumer,
  InconsistentGroupProtocolError,
  type KafkaError,
  TimeoutError,
  type TopicPartition,
} from '@naru/client';
import { ClassicGroup } from './classic-group.ts';
import type { GroupProtocol } from './group-protocol.ts';
import type { AssignmentDifference, Membership, MembershipOptions } from './member.ts';
import { checkSettings } from './settings.ts';
import { StreamsGroup } from './streams-group.ts';
import { TaskHandover } from './task-handover.ts';
import { subscribedTopics } from './topics.ts';

export * from './member.ts';

/** Longer than a rebalance waits for a killed member by default. */
const stopTimeoutMs = 60_000;
const stopPollMs = 100;

/** Joins a thread to its application's group. Throws `ConfigError`. */
export function joinApplication(options: MembershipOptions): Membership {
  checkSettings(options);
  return new ThreadMembership(options);
}

class ThreadMembership implements Membership {
  readonly consumer: Consumer;
  readonly #options: MembershipOptions;
  readonly #handover: TaskHandover;
  readonly #protocol: GroupProtocol;
  #isRebalancing = true;
  #isLeaving = false;

  constructor(options: MembershipOptions) {
    const { client, topology, applicationId } = options;
    this.#options = options;
    this.consumer = client.consumer({ ...options.consumer, groupId: applicationId, enableAutoCommit: false });
    this.#handover = new TaskHandover(options);
    const Group = options.groupProtocol === 'streams' ? StreamsGroup : ClassicGroup;
    this.#protocol = new Group(options, this.consumer, this.#handover);
    const member = { topics: subscribedTopics(topology, applicationId), protocol: this.#protocol.joining, explain };
    this.consumer.subscribeAs(member, {
      onJoining: async () => {
        await this.#handover.revoke([]);
        this.#isRebalancing = true;
      },
      onPartitionsRevoked: (partitions) => {
        // The group cannot start another generation until this member has rejoined.
        this.#isRebalancing = false;
        return this.#handover.revoke(partitions);
      },
      onPartitionsLost: () => {
        this.#isRebalancing = true;
        return this.#handover.lose();
      },
      onPartitionsAssigned: () => {
        this.#isRebalancing = false;
        return this.#protocol.deliver();
      },
    });
  }

  get isRebalancing(): boolean {
    return this.#isRebalancing;
  }

  isMixed(): Promise<boolean> {
    return this.#protocol.isMixed();
  }

  async compareAssignment(existing: readonly TopicPartition[]): Promise<AssignmentDifference | undefined> {
    return this.#isRebalancing ? undefined : this.#protocol.compareAssignment(existing);
  }

  rebalance(reason: string): void {
    if (!this.#isLeaving) this.consumer.enforceRebalance(reason);
  }

  caughtUp(taskId: string): void {
    this.#protocol.caughtUp(taskId);
  }

  async stopApplication(): Promise<void> {
    const { clock } = this.#options.runtime;
    const deadlineMs = clock.monotonicMs() + stopTimeoutMs;
    this.#handover.end();
    this.#protocol.requestStop();
    while (!this.#protocol.isStopKnown) {
      if (clock.monotonicMs() > deadlineMs)
        throw new TimeoutError('the group did not respond: the other instances may still be running');
      this.consumer.pause();
      await this.consumer.poll(stopPollMs);
    }
  }

  async close(): Promise<void> {
    this.#isLeaving = true;
    this.#handover.end();
    await Promise.all([this.#protocol.close(), this.consumer.close()]);
  }
}

function explain(error: KafkaError): KafkaError {
  if (!(error instanceof InconsistentGroupProtocolError)) return error;
  return new InconsistentGroupProtocolError(
    "the application's group has members of another kind: Kafka Streams in Java, plain consumers, or instances with " +
      "another 'groupProtocol'. Stop them and wait for their session timeout, or choose another 'applicationId'",
    { cause: error, code: error.code },
  );
}
