import type { ClientOptions, ConsumerConfigInput, ProducerConfigInput } from '@naru/client';
import type { Duration } from '../duration.ts';
import type { ErrorHandlers } from '../tasks/failures.ts';

/** What follows an error that has ended a thread. `stop-application` stops the other instances, too. */
export type ErrorAction = 'replace-thread' | 'stop-client' | 'stop-application';

/** Settings of an application, and those that all clients of the SDK have, such as `bootstrapServers`. */
export interface StreamsOptions extends ClientOptions, ErrorHandlers {
  /** The same for all instances of an application: their group. The names of internal topics begin with it. */
  readonly applicationId: string;
  /** `exactly_once_v2`: results, stores and offsets are committed together. Default: `at_least_once`. */
  readonly processingGuarantee?: 'at_least_once' | 'exactly_once_v2' | undefined;
  /**
   * Names this instance among the others. Started again within 45 seconds, also after it was killed, it goes on with
   * its tasks at once; until then no other instance takes them. Without a name, an instance that is closed leaves its
   * tasks to the others at once, and one that was killed after 45 seconds.
   */
  readonly instanceId?: string | undefined;
  /** How often work is committed; default: every 30 s, or 100 ms with `exactly_once_v2`. */
  readonly commitInterval?: Duration | undefined;
  /** The folder for the stores of this instance; `false`: they are in memory. Default: in the temporary folder. */
  readonly stateDir?: string | false | undefined;
  /** How long the files of a task stay after it has moved to another instance; default: 10 minutes. */
  readonly stateCleanupDelay?: Duration | undefined;
  /** Memory in which tables merge the updates of a key; 0: every update is passed on. Default: 10 MiB. */
  readonly cacheMaxBytes?: number | undefined;
  /** Default: 1. For more, give `Streams` the URL of a module that builds the topology. */
  readonly threads?: number | undefined;
  /** How long a task waits for records of an empty partition; default: 0. -1: not even for records that exist. */
  readonly maxTaskIdle?: Duration | undefined;
  /** A partition is paused while more of its records wait; default: 1,000. */
  readonly bufferedRecordsPerPartition?: number | undefined;
  /** Who assigns the tasks: one of the instances (`classic`, the default), or the brokers (`streams`, KIP-1071). */
  readonly groupProtocol?: 'classic' | 'streams' | undefined;
  /** Copies of each task's stores on other instances; default: 0. */
  readonly numStandbyReplicas?: number | undefined;
  /** How many tasks may fill their stores on another instance before they move there; default: 2. */
  readonly maxWarmupReplicas?: number | undefined;
  /** An instance whose stores lack at most so many records can take a task at once; default: 10,000. */
  readonly acceptableRecoveryLag?: number | undefined;
  /** How often the group checks whether warm-ups are ready; default: 10 minutes. */
  readonly probingRebalanceInterval?: Duration | undefined;
  /** Of internal topics; default: that of the brokers. */
  readonly replicationFactor?: number | undefined;
  /** `host:port`, where the other instances reach the `queryHandler()` of this one. */
  readonly applicationServer?: string | undefined;
  /** Settings of the consumers, such as `sessionTimeoutMs`. */
  readonly consumer?: ConsumerConfigInput | undefined;
  /** Settings of the producers, such as `compressionType`. */
  readonly producer?: ProducerConfigInput | undefined;
  /** Decides what follows an error that has ended a thread; default: `stop-client`. */
  readonly onError?: ((error: unknown) => ErrorAction) | undefined;
}

/** The same settings by Java's names, as numbers or as text: `'application.id'`, `'num.stream.threads'`. */
export interface StreamsProperties extends Partial<StreamsOptions> {
  readonly 'application.id': string;
  readonly [name: `${string}.${string}`]: unknown;
}
