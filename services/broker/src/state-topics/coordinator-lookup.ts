import type { Logger } from '@naru/observability';
import { addressOf } from '../metadata/endpoint.ts';
import { isAlive, type MetadataImage } from '../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { partitionOf } from './key-partition.ts';

export interface CoordinatorLookupOptions {
  readonly publisher: MetadataPublisher;
  /** The internal topic. */
  readonly topic: string;
  /**
   * Creates the topic. Returns undefined when the topic exists (also when another broker created it first),
   * otherwise the reason.
   */
  readonly createTopic: () => Promise<string | undefined>;
  readonly logger: Logger;
}

export interface NoCoordinator {
  readonly ok: false;
  readonly error: 'COORDINATOR_NOT_AVAILABLE';
  /** The reason why no coordinator is available, if known. */
  readonly message?: string | undefined;
}

export interface CoordinatorNode {
  readonly ok: true;
  readonly nodeId: number;
  readonly host: string;
  readonly port: number;
}

/**
 * Finds the broker that coordinates a group or a transactional id, on any broker. The first lookup creates the internal
 * topic.
 */
export class CoordinatorLookup {
  readonly #options: CoordinatorLookupOptions;
  #creating: Promise<void> | undefined;
  /**
   * The reason why the topic could not be created. Each reason is logged once, because clients retry ten times a
   * second.
   */
  #reason: string | undefined;

  constructor(options: CoordinatorLookupOptions) {
    this.#options = options;
  }

  /**
   * Returns the coordinator's address on `listener`. A coordinator without such an address is not available to the
   * client.
   */
  async find(key: string, listener: string): Promise<CoordinatorNode | NoCoordinator> {
    const { publisher, topic } = this.#options;
    if (!publisher.image.topics.has(topic)) await this.#create();
    const message = publisher.image.topics.has(topic) ? undefined : this.#reason;
    return (
      coordinatorOf(publisher.image, topic, { key, listener }) ?? {
        ok: false,
        error: 'COORDINATOR_NOT_AVAILABLE',
        message,
      }
    );
  }

  /** Concurrent lookups share one attempt. */
  #create(): Promise<void> {
    this.#creating ??= this.#attempt().finally(() => {
      this.#creating = undefined;
    });
    return this.#creating;
  }

  async #attempt(): Promise<void> {
    const { createTopic, logger, topic } = this.#options;
    const reason = await createTopic();
    if (reason !== undefined && reason !== this.#reason) {
      logger.warn({ topic, problem: reason }, 'could not create the internal topic');
    }
    this.#reason = reason;
  }
}

function coordinatorOf(
  image: MetadataImage,
  topic: string,
  { key, listener }: { readonly key: string; readonly listener: string },
): CoordinatorNode | undefined {
  const partitions = image.topics.get(topic)?.partitions;
  if (partitions === undefined || partitions.length === 0) return undefined;
  const state = partitions[partitionOf(key, partitions.length)]?.state;
  const leader = state?.isr.find(({ brokerId }) => brokerId === state.leader);
  const broker = leader === undefined || !isAlive(image, leader) ? undefined : image.brokers.get(leader.brokerId);
  const address = broker && addressOf(broker, listener);
  return broker && address && { ok: true, nodeId: broker.id, ...address };
}
