import type { Setting, Settings } from '@naru/config';
import { errorCodes, type KafkaErrorName } from '@naru/kafka-protocol';
import type { Logger } from '@naru/observability';
import type { broker } from '@naru/rpc';
import type { Clock, Deadlines, Random, Runtime } from '@naru/runtime';
import type { Controller } from '../../controller/controller.ts';
import type { TopicDone } from '../../controller/controller-term.ts';
import { type Refusal, refuse } from '../../controller/core/refusal.ts';
import type { ControllerForwarder } from '../../controller/forwarder.ts';
import { FencedControllerError } from '../../controller/plan-writer.ts';
import type { LogManager } from '../../log/log-manager.ts';
import type { AclWriter } from '../../metadata/acl-writer.ts';
import type { ConfigOverrides, MetadataImage } from '../../metadata/metadata-image.ts';
import { type MetadataPublisher, MetadataTimeoutError } from '../../metadata/metadata-publisher.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import type { LogThreshold } from './logger-configs.ts';
import type { MetadataPropagation } from './metadata-propagation.ts';
import type { Volume } from './volume.ts';

/** Dependencies of the handlers of administrative changes. */
export interface AdminDependencies {
  readonly publisher: MetadataPublisher;
  readonly forwarder: ControllerForwarder;
  readonly clock: Clock;
  readonly random: Random;
  /** Undefined for the broker's own requests. */
  readonly creationLimits?: CreationLimits;
}

export interface CreationLimits {
  /** `request.max.new.partitions`. */
  readonly partitionsMax: number;
  /** `num.partitions`. */
  readonly defaultPartitions: number;
}

const timeoutDefaultMs = 30_000;
const timeoutMaxMs = 300_000;

/** Converts a request's timeout to a deadline on the monotonic clock. */
export function deadlineOf(clock: Clock, timeoutMs: number): number {
  return clock.monotonicMs() + (timeoutMs > 0 ? Math.min(timeoutMs, timeoutMaxMs) : timeoutDefaultMs);
}

function remainingMs(clock: Clock, deadlineMs: number): number {
  return Math.max(1, deadlineMs - clock.monotonicMs());
}

type ImageCondition = (image: MetadataImage) => boolean;

/** Waits until this broker's metadata shows a change that the controller made. Returns false on timeout. */
export function awaitVisible(deps: AdminDependencies, deadlineMs: number, isVisible: ImageCondition): Promise<boolean> {
  return awaitVisibleWithin(deps.publisher, remainingMs(deps.clock, deadlineMs), isVisible);
}

const briefWaitMsMax = 5_000;

/**
 * Waits briefly until this broker's metadata shows a change, so that the client can read its own write. If the change
 * was overwritten in the meantime, the wait times out.
 */
export async function awaitVisibleBriefly(
  deps: AdminDependencies,
  deadlineMs: number,
  isVisible: ImageCondition,
): Promise<void> {
  await awaitVisibleWithin(deps.publisher, Math.min(briefWaitMsMax, remainingMs(deps.clock, deadlineMs)), isVisible);
}

async function awaitVisibleWithin(
  publisher: MetadataPublisher,
  waitMs: number,
  isVisible: ImageCondition,
): Promise<boolean> {
  try {
    await publisher.waitUntil(isVisible, waitMs);
    return true;
  } catch (error) {
    if (error instanceof MetadataTimeoutError) return false;
    throw error;
  }
}

/** Maximum number of topics in one request. Each topic is committed separately. */
export const topicsPerRequestMax = 10_000;

/** The error for a forwarded request to which the controller did not respond. */
export const controllerTimeout = refuse('REQUEST_TIMED_OUT', 'The controller did not respond in time.');

/**
 * Applies a change as the controller. Returns NOT_CONTROLLER if this broker is not, or is no longer, the controller.
 */
export async function asController<Done>(
  controller: Controller,
  change: (term: NonNullable<Controller['term']>) => Promise<Done | Refusal>,
): Promise<Done | Refusal> {
  const { term } = controller;
  if (term === undefined) return notController;
  try {
    return await change(term);
  } catch (error) {
    if (error instanceof FencedControllerError) return notController;
    if (error instanceof RangeError) return { ok: false, error: 'POLICY_VIOLATION', message: error.message };
    throw error;
  }
}

/** A large request queues its changes in slices, so that it neither blocks the event loop nor delays other changes. */
const changesQueuedMax = 250;

/** Changes that are queued together share the controller's writes. The results are in the order of the items. */
export async function changeEach<Item, Result>(
  items: readonly Item[],
  change: (item: Item, index: number) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  for (let from = 0; from < items.length; from += changesQueuedMax) {
    const slice = items.slice(from, from + changesQueuedMax);
    results.push(...(await Promise.all(slice.map((item, i) => change(item, from + i)))));
  }
  return results;
}

const notController: Refusal = { ok: false, error: 'NOT_CONTROLLER', message: 'This broker is not the controller.' };

export function topicResult(name: string, result: TopicDone | Refusal): broker.TopicResult {
  if (!result.ok) return topicError(name, result.error, result.message);
  return {
    name,
    topicId: result.topicId,
    errorCode: errorCodes.NONE,
    errorMessage: '',
    numPartitions: result.replicas.length,
    replicationFactor: result.replicas[0]?.length ?? -1,
  };
}

export function topicError(name: string, error: KafkaErrorName, message: string): broker.TopicResult {
  return {
    name,
    topicId: '',
    errorCode: errorCodes[error],
    errorMessage: message,
    numPartitions: -1,
    replicationFactor: -1,
  };
}

export function isNotController(response: { readonly topics: readonly broker.TopicResult[] }): boolean {
  return response.topics.some((topic) => topic.errorCode === errorCodes.NOT_CONTROLLER);
}

/** Names that occur more than once in a request. Such entries are ambiguous, so none of them is executed. */
export function duplicatesOf(names: readonly string[]): ReadonlySet<string> {
  const seen = new Set<string>();
  return new Set(names.filter((name) => seen.size === seen.add(name).size));
}

/** Separates the topics that a request in Kafka's protocol repeats. Each of them gets a single error. */
export function withoutRepeats<Topic extends { readonly name: string }>(
  topics: readonly Topic[],
): { readonly unique: Topic[]; readonly errors: broker.TopicResult[] } {
  const repeated = duplicatesOf(topics.map(({ name }) => name));
  return { unique: topics.filter(({ name }) => !repeated.has(name)), errors: Array.from(repeated, repeatedTopic) };
}

export function repeatedTopic(name: string): broker.TopicResult {
  return topicError(name, 'INVALID_REQUEST', `Topic '${name}' occurs more than once in the request.`);
}

export interface AclDependencies {
  readonly publisher: MetadataPublisher;
  readonly writer: AclWriter;
  readonly brokers: MetadataPropagation;
  readonly clock: Clock;
}

export interface DeleteRecordsDependencies {
  readonly replicas: ReplicaManager;
  readonly runtime: Pick<Runtime, 'timers'>;
  readonly deadlines: Deadlines;
  readonly publisher: MetadataPublisher;
}

export interface DescribeConfigsDependencies {
  readonly publisher: MetadataPublisher;
  readonly brokerId: number;
  readonly topicSettings: Settings;
  /** This broker's defaults for topics. */
  readonly topicDefaults: () => Readonly<Record<string, unknown>>;
  /** The replication factor that a new topic gets if nobody has set one. */
  readonly defaultFactor: () => number;
  /** The per-broker and cluster-wide dynamic overrides. */
  readonly dynamic: {
    readonly overrides: { readonly own: ConfigOverrides; readonly ofAll: ConfigOverrides };
    readonly minIsrOfUpgrade: number | undefined;
  };
  readonly dynamicSettings: Settings;
  readonly brokerSettings: Settings;
  readonly brokerValues: Readonly<Record<string, unknown>> & { readonly givenSettings?: ConfigOverrides };
  /** The per-listener settings in the properties file, and the definition of any such setting. */
  readonly listenerSettings: ReadonlyMap<string, string>;
  readonly listenerSettingOf: (name: string) => Setting | undefined;
  /** Undefined when the log level is fixed. */
  readonly logThreshold?: LogThreshold | undefined;
  /** Receives the warnings about changes of settings. */
  readonly logger?: Logger;
}

export interface DescribeLogDirsDependencies {
  readonly replicas: ReplicaManager;
  readonly storage: Pick<LogManager, 'directories' | 'mover' | 'get'>;
  readonly volume: Volume;
}
