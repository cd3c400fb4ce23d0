import type { Logger } from '@naru/observability';
import {
  asOneField,
  RpcError,
  type RpcStream,
  type replication,
  replicationMethods,
  type ServiceBinding,
  type StreamEvents,
  stream,
} from '@naru/rpc';
import type { Clock, Deadlines, TurnEnd } from '@naru/runtime';
import type { RequestMetrics, RequestTimer } from '../traffic/request-metrics.ts';
import type { Registrations } from './core/leader-state.ts';
import type { Partition } from './partition.ts';
import { ReplicaFetchSession } from './replica-fetch-session.ts';

type Request = replication.ReplicaFetchRequest;
type Response = replication.ReplicaFetchResponse;

/** The part of `ReplicaManager` that the server needs. */
export interface ReplicaSource {
  readonly registrations: Registrations;
  partitionById(topicId: string, partition: number): Partition | undefined;
}

export interface ReplicaFetchServerOptions {
  readonly source: ReplicaSource;
  readonly deadlines: Deadlines;
  readonly turnEnd: TurnEnd;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly requests: RequestMetrics;
  /**
   * Returns the reason why the peer of a connection is not authorized to fetch as broker `replicaId`. For `session`,
   * see `StreamContext`.
   */
  readonly refusalOf: (session: unknown, replicaId: number) => string | undefined;
}

/** Serves the fetch streams of this broker's followers. */
export class ReplicaFetchServer {
  readonly #options: ReplicaFetchServerOptions;
  readonly #streams = new Map<number, FollowerStream>();

  constructor(options: ReplicaFetchServerOptions) {
    this.#options = options;
  }

  binding(): ServiceBinding {
    return stream(replicationMethods.fetch, (opened, { session }) => {
      const follower = new FollowerStream(opened, session, this.#options, (replicaId) =>
        this.#identified(replicaId, follower),
      );
      opened.handle(follower);
    });
  }

  /**
   * Each follower has only one stream. Requests that still arrive on its older connection would look as if its log had
   * become shorter.
   */
  #identified(replicaId: number, follower: FollowerStream): void {
    const before = this.#streams.get(replicaId);
    this.#streams.set(replicaId, follower);
    before?.fail('aborted', 'replaced by a newer stream of the same follower');
  }
}

/** The stream of one follower. Checks its identity, and passes its requests to the session. */
class FollowerStream implements StreamEvents<Request> {
  readonly #stream: RpcStream<Response, Request>;
  readonly #connection: unknown;
  readonly #options: ReplicaFetchServerOptions;
  readonly #identify: (replicaId: number) => void;
  readonly #session: ReplicaFetchSession;
  /** The fetch that is waiting. */
  #timer: RequestTimer | undefined;
  #follower: Pick<Request, 'replicaId' | 'brokerEpoch'> | undefined;
  #isClosed = false;

  constructor(
    opened: RpcStream<Response, Request>,
    connection: unknown,
    options: ReplicaFetchServerOptions,
    identify: (replicaId: number) => void,
  ) {
    this.#stream = opened;
    this.#connection = connection;
    this.#options = options;
    this.#identify = identify;
    const { source, deadlines, turnEnd, clock } = options;
    this.#session = new ReplicaFetchSession({
      partitionById: (topicId, partition) => source.partitionById(topicId, partition),
      deadlines,
      turnEnd,
      clock,
      send: (partitions) => {
        this.#timer?.answered({ partitions });
        // A follower writes each element of `records` separately, and never across two segments.
        for (const each of partitions) {
          if (each.records.length < 2) continue;
          const joined = asOneField(each.records);
          const config = source.partitionById(each.topicId, each.partition)?.log.config;
          if (config !== undefined && joined.length <= config['segment.bytes']) each.records = [joined];
        }
        opened.send({ partitions });
        this.#timer?.sent();
        this.#timer = undefined;
      },
    });
  }

  /**
   * A request that cannot be processed closes the stream. Otherwise the session would no longer match the state of the
   * follower.
   */
  onMessage(request: Request): void {
    if (this.#isClosed) return;
    const { replicaId, brokerEpoch } = request;
    const refusal = this.#options.refusalOf(this.#connection, replicaId);
    if (refusal !== undefined) {
      this.fail('permission-denied', refusal);
      return;
    }
    // The fetch is from an earlier incarnation, or from an incarnation that this broker does not know yet. It must not
    // be counted (rows 5, 10).
    if (this.#options.source.registrations.get(replicaId) !== brokerEpoch) {
      this.fail(
        'failed-precondition',
        `broker ${replicaId} is not registered with epoch ${brokerEpoch} in this broker's metadata`,
      );
    } else {
      this.#follower ??= this.#identified(request);
      const { replicaId: knownId, brokerEpoch: knownEpoch } = this.#follower;
      if (replicaId !== knownId || brokerEpoch !== knownEpoch) {
        this.fail('invalid-argument', `this stream belongs to broker ${knownId} with epoch ${knownEpoch}`);
      } else if (!this.#handle(request))
        this.fail('resource-exhausted', 'another replica fetch is still waiting on this stream');
    }
  }

  #handle(request: Request): boolean {
    const timer = request.wantData ? this.#options.requests.started('FetchFollower') : undefined;
    this.#timer ??= timer;
    const isAccepted = this.#session.handle(request);
    timer?.handled();
    return isAccepted;
  }

  #identified(request: Request): Pick<Request, 'replicaId' | 'brokerEpoch'> {
    this.#identify(request.replicaId);
    return { replicaId: request.replicaId, brokerEpoch: request.brokerEpoch };
  }

  onEnd(): void {
    this.#close();
    this.#stream.end();
  }

  onClose(): void {
    this.#close();
  }

  fail(
    code: 'aborted' | 'failed-precondition' | 'invalid-argument' | 'permission-denied' | 'resource-exhausted',
    reason: string,
  ): void {
    if (this.#isClosed) return;
    this.#options.logger.debug({ ...this.#follower, reason }, 'ending a replica fetch stream');
    this.#stream.fail(new RpcError(code, reason));
    this.#close();
  }

  #close(): void {
    this.#isClosed = true;
    this.#session.close();
  }
}
