import { errorCodes } from '@naru/kafka-protocol';
import { shareMethods, type shares } from '@naru/rpc';
import { backoffMs, sleep } from '@naru/runtime';
import type { Cluster } from '../cluster/cluster.ts';
import { CoordinatorLink } from '../cluster/coordinator-link.ts';
import { joinProblemOptions } from '../consumer/groups/join-problems.ts';
import { InconsistentGroupProtocolError, type KafkaError, NetworkError, UnsupportedVersionError } from '../errors.ts';
import { errorFromCode, errorFromRpc } from '../errors-from-wire.ts';

type Member = Omit<shares.ShareGroupHeartbeatRequest, 'memberEpoch'>;

/** A member that lacks a topic asks again after this time at first, because the topic may be about to appear. */
const firstIntervalMs = 100;

/** The heartbeats of a share group's member. Locks belong to sessions, so rejoining does not affect running jobs. */
export class ShareMembership {
  /** 0 outside of the group. */
  epoch = 0;
  assignment: shares.ShareGroupHeartbeatResponse['assignment'] = [];
  readonly #cluster: Cluster;
  readonly #member: Member;
  readonly #link: CoordinatorLink;
  readonly #left = new AbortController();
  #lastCall: Promise<unknown> = Promise.resolve();

  constructor(cluster: Cluster, member: Member) {
    this.#cluster = cluster;
    this.#member = member;
    this.#link = new CoordinatorLink(cluster, { kind: 'group', id: member.groupId });
  }

  /** Sends heartbeats until the member leaves. Throws the errors that a retry cannot correct. */
  async run(
    onResponse: (response: shares.ShareGroupHeartbeatResponse, coordinatorId: number) => Promise<void>,
  ): Promise<void> {
    const cluster = this.#cluster;
    const { signal } = this.#left;
    for (let failures = 0, unassigned = 0; !signal.aborted; ) {
      const response = await this.#send(this.epoch).catch((cause) => this.#onFailure(errorFromRpc(cause)));
      if (signal.aborted) return;
      failures = response === undefined ? failures + 1 : 0;
      // A lost response may have contained an assignment, which a join returns again.
      this.epoch = response?.memberEpoch ?? 0;
      let pauseMs = response?.heartbeatIntervalMs ?? cluster.retryPauseMs(failures);
      if (response !== undefined) {
        if (response.hasAssignment) this.assignment = response.assignment;
        const isIncomplete = this.assignment.length < this.#member.subscribedTopics.length;
        if (isIncomplete) pauseMs = backoffMs(unassigned++, firstIntervalMs, pauseMs);
        cluster.problems.clear('group');
        await onResponse(response, this.#link.nodeId);
      }
      await sleep(cluster.runtime.timers, pauseMs, signal).catch(() => undefined);
    }
  }

  /** If the coordinator does not respond before `expired`, the membership ends with its session timeout. */
  async leave(expired: Promise<void>): Promise<void> {
    this.#left.abort();
    // A join that is in flight must not arrive after the request to leave.
    const leave = (): Promise<unknown> => this.#lastCall.then(() => this.#send(-1));
    if (this.#link.nodeId >= 0) await Promise.race([leave(), expired]).catch(() => undefined);
    await Promise.race([this.#link.close(), expired]);
  }

  async #send(memberEpoch: number): Promise<shares.ShareGroupHeartbeatResponse> {
    const options = { timeoutMs: this.#cluster.config['request.timeout.ms'] };
    // A heartbeat that repeats the subscription receives the whole assignment again.
    const subscribedTopics = memberEpoch === 0 ? this.#member.subscribedTopics : [];
    const request = { ...this.#member, memberEpoch, subscribedTopics };
    const call = this.#link.call(shareMethods.shareGroupHeartbeat, request, options);
    this.#lastCall = call;
    const response = await call;
    if (response.errorCode !== 0) throw errorFromCode(response.errorCode, response.errorMessage);
    return response;
  }

  #onFailure(cause: KafkaError): undefined {
    const { code, message } = cause;
    const text = `share group ${this.#member.groupId}: ${message}`;
    const { UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH, GROUP_ID_NOT_FOUND, UNKNOWN_SERVER_ERROR } = errorCodes;
    const transient: number[] = [UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH, GROUP_ID_NOT_FOUND, UNKNOWN_SERVER_ERROR];
    if (this.#left.signal.aborted) return;
    if (cause instanceof UnsupportedVersionError) {
      const needs = 'a worker needs share groups, which Apache Kafka has since 4.2';
      throw new UnsupportedVersionError(`${needs}: ${message}`, { cause });
    }
    if (code === GROUP_ID_NOT_FOUND && this.epoch === 0) {
      throw new InconsistentGroupProtocolError(`${text} (a worker needs a groupId that no consumers use)`, { cause });
    }
    if (!cause.retriable && !transient.includes(code)) throw cause;
    // An unreachable cluster is reported as a separate problem.
    if (!(cause instanceof NetworkError)) this.#cluster.problems.report('group', () => text, joinProblemOptions(cause));
  }
}
