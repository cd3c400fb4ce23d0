import type { ClientOptions, ConsumerConfigInput, ProducerConfigInput } from '@naru/client';
import type { Duration } from '../duration.ts';
import type { ErrorHandlers } from '../tasks/failures.ts';

/** The response to an error that has terminated a thread. `stop-application` also stops the other instances. */
export type ErrorAction = 'replace-thread' | 'stop-client' | 'stop-application';

/** The settings of an application, including those common to all SDK clients, such as `bootstrapServers`. */
export interface StreamsOptions extends ClientOptions, ErrorHandlers {
  /** Identifies the application on all of its instances. Used as the group id and as the prefix of internal topics. */
  readonly applicationId: string;
  /**
   * With `exactly_once_v2`, results, stores and offsets are committed atomically. It is the default for a topology with
   * a changelog, or with a store after a repartition topic. For other topologies, the default is `at_least_once`.
   */
  readonly processingGuarantee?: 'at_least_once' | 'exactly_once_v2' | undefined;
  /**
   * Makes this instance a static member. If it restarts within 45 seconds, even after being killed, it resumes its
   * tasks immediately, and the tasks are not reassigned in the meantime. Without an id, the tasks are reassigned
   * immediately when the instance is closed, and after 45 seconds when it is killed.
   */
  readonly instanceId?: string | undefined;
  /**
   * The interval between commits. Default: 30 s, or with `exactly_once_v2` 100 ms and up to 5 s in a backlog. If
   * `exactly_once_v2` applies by default, the option can only shorten these intervals.
   */
  readonly commitInterval?: Duration | undefined;
  /** The state directory of this instance, or `false` to keep stores in memory. Default: a temporary directory. */
  readonly stateDir?: string | false | undefined;
  /** How long the files of a task are retained after it has migrated to another instance. Default: 10 minutes. */
  readonly stateCleanupDelay?: Duration | undefined;
  /** The size of the record cache, which merges updates of the same key. 0 forwards every update. Default: 10 MiB. */
  readonly cacheMaxBytes?: number | undefined;
  /** The number of stream threads. More than one requires the URL of a module that builds the topology. Default: 1. */
  readonly threads?: number | undefined;
  /**
   * How long a task waits for records from an empty partition. With -1, it does not even wait to fetch records that the
   * broker already has. Default: 0.
   */
  readonly maxTaskIdle?: Duration | undefined;
  /**
   * A timestamp that is further ahead of the wall clock is invalid, and `onDeserializationError` applies. -1 disables
   * the check. Default: the grace period, but from 15 minutes to 1 hour, for records that can close a window.
   */
  readonly maxTimestampAhead?: Duration | undefined;
  /** A partition is paused while more than this number of its records are buffered. Default: 1,000. */
  readonly bufferedRecordsPerPartition?: number | undefined;
  /** Tasks are assigned by one of the instances (`classic`, the default) or by the brokers (`streams`, KIP-1071). */
  readonly groupProtocol?: 'classic' | 'streams' | undefined;
  /** The number of standby replicas of each task's stores on other instances. Default: 0. */
  readonly numStandbyReplicas?: number | undefined;
  /** The maximum number of tasks that restore their stores on another instance before migrating to it. Default: 2. */
  readonly maxWarmupReplicas?: number | undefined;
  /** The maximum lag, in records, at which an instance can take over a task without a warm-up. Default: 10,000. */
  readonly acceptableRecoveryLag?: number | undefined;
  /** How often the group checks whether warm-up replicas have caught up. Default: 10 minutes. */
  readonly probingRebalanceInterval?: Duration | undefined;
  /** The replication factor of internal topics. Default: the brokers' default. */
  readonly replicationFactor?: number | undefined;
  /** The `host:port` at which other instances reach the `queryHandler()` of this instance. */
  readonly applicationServer?: string | undefined;
  /** Settings of the consumers, such as `sessionTimeoutMs`. */
  readonly consumer?: ConsumerConfigInput | undefined;
  /** Settings of the producers, such as `compressionType`. */
  readonly producer?: ProducerConfigInput | undefined;
  /** Chooses the response to an error that has terminated a thread. Default: `stop-client`. */
  readonly onError?: ((error: unknown) => ErrorAction) | undefined;
}

/** The same settings under their Java names, such as `'num.stream.threads'`. Values may be numbers or strings. */
export interface StreamsProperties extends Partial<StreamsOptions> {
  readonly 'application.id': string;
  readonly [name: `${string}.${string}`]: unknown;
}
