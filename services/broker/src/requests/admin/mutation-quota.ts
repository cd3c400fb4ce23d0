import { errorCodes } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { Caller } from '../../security/caller.ts';
import type { ClientQuotas } from '../../security/quotas/client-quotas.ts';
import { topicError } from './admin-dependencies.ts';

type TopicResults = { readonly topics: broker.TopicResult[] };

/** How a kind of request names topics, and how many partitions it creates or deletes. */
interface Mutation<Request, Item> {
  readonly items: (request: Request) => readonly Item[];
  readonly withItems: (request: Request, items: Item[]) => Request;
  readonly nameOf: (item: Item) => string;
  readonly partitionsOf: (item: Item, image: MetadataImage) => number;
}

export const topicCreation: Mutation<broker.CreateTopicsRequest, broker.NewTopic> = {
  items: ({ topics }) => topics,
  withItems: (request, topics) => ({ ...request, topics }),
  nameOf: ({ name }) => name,
  partitionsOf: ({ numPartitions, assignments }) => Math.max(1, numPartitions, assignments.length),
};

export const topicDeletion: Mutation<broker.DeleteTopicsRequest, string> = {
  items: ({ names }) => names,
  withItems: (request, names) => ({ ...request, names }),
  nameOf: (name) => name,
  partitionsOf: (name, image) => image.topics.get(name)?.partitions.length ?? 0,
};

export const partitionCreation: Mutation<broker.CreatePartitionsRequest, broker.NewPartitions> = {
  items: ({ topics }) => topics,
  withItems: (request, topics) => ({ ...request, topics }),
  nameOf: ({ name }) => name,
  partitionsOf: ({ name, count }, image) => Math.max(0, count - (image.topics.get(name)?.partitions.length ?? 0)),
};

interface MutationCaller {
  readonly caller: Caller;
  /**
   * False for Kafka request versions that predate the error. Such requests are executed, and the client is throttled.
   */
  readonly knowsError?: boolean | undefined;
}

/**
 * Enforces `controller_mutation_rate` (KIP-599). While a client exceeds the quota, the topics in its requests are
 * rejected. Topics that the controller rejects are not counted.
 */
export function mutationLimit(quotas: ClientQuotas, imageNow: () => MetadataImage) {
  return async <Request, Item>(
    { items, withItems, nameOf, partitionsOf }: Mutation<Request, Item>,
    request: Request,
    { caller, knowsError = true }: MutationCaller,
    handle: (request: Request) => Promise<TopicResults>,
  ): Promise<TopicResults> => {
    const { mutation } = quotas;
    if (!mutation.isActive || (request as { readonly validateOnly?: boolean }).validateOnly) return handle(request);
    const client = { principal: caller.principal, clientId: caller.clientId ?? '' };
    const refusals = new Map<number, broker.TopicResult>();
    const recorded: number[] = [];
    const admitted = items(request).filter((item, i) => {
      const waitMs = knowsError ? mutation.waitMs(client) : 0;
      if (waitMs > 0) refusals.set(i, refusal(nameOf(item), waitMs));
      else recorded.push(partitionsOf(item, imageNow()));
      if (waitMs === 0) mutation.use(client, recorded.at(-1) ?? 0);
      return waitMs === 0;
    });
    const response = admitted.length === 0 ? { topics: [] } : await handle(withItems(request, admitted));
    for (const [i, { errorCode }] of response.topics.entries()) {
      if (errorCode !== errorCodes.NONE) mutation.use(client, -(recorded[i] ?? 0));
    }
    if (refusals.size === 0) return response;
    let next = 0;
    return { topics: items(request).flatMap((_, i) => refusals.get(i) ?? response.topics[next++] ?? []) };
  };
}

function refusal(topic: string, waitMs: number): broker.TopicResult {
  const message = `The client has exceeded its controller_mutation_rate. It may continue in ${waitMs} ms.`;
  return topicError(topic, 'THROTTLING_QUOTA_EXCEEDED', message);
}
