import { zeroUuid } from '@naru/kafka-protocol';
import { groupBy } from '@naru/runtime';
import { addressOf } from '../../metadata/endpoint.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';

/** Protobuf strings are never null, but Kafka's error message is null on success. */
export function orNull(text: string): string | null {
  return text === '' ? null : text;
}

/** A missing topic id is '' over gRPC and the zero UUID in Kafka's protocol. */
export function wireTopicId(topicId: string): string {
  return topicId === '' ? zeroUuid : topicId;
}

export interface LeaderHint {
  readonly leaderId: number;
  readonly leaderEpoch: number;
}

export interface NodeEndpoint {
  readonly nodeId: number;
  readonly host: string;
  readonly port: number;
  readonly rack: string | null;
}

/** The addresses of the leaders that a response names (KIP-951), on the client's `listener`. */
export function nodeEndpointsOf(
  image: MetadataImage,
  hints: Iterable<LeaderHint | null>,
  listener: string,
): NodeEndpoint[] {
  const endpoints = new Map<number, NodeEndpoint>();
  for (const hint of hints) {
    const broker = hint === null ? undefined : image.brokers.get(hint.leaderId);
    const address = broker && addressOf(broker, listener);
    if (address) endpoints.set(broker.id, { nodeId: broker.id, ...address, rack: broker.rack ?? null });
  }
  return [...endpoints.values()];
}

/** Selects the broker's default, for requests that have no timeout in Kafka's protocol. */
export const defaultTimeout = 0;

export function byTopic<Each extends { readonly topic: string }>(all: readonly Each[]): [string, Each[]][] {
  return [...groupBy(all, ({ topic }) => topic)];
}

export function outcomeOf({ errorCode, errorMessage }: { readonly errorCode: number; readonly errorMessage: string }) {
  return { errorCode, errorMessage: orNull(errorMessage) };
}
