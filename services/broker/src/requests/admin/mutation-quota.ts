import { errorCodes } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { Handler } from '../define-api.ts';
import { type AdminDependencies, topicError } from './admin-dependencies.ts';

type TopicResults = { readonly topics: broker.TopicResult[] };

/** How a kind of request names topics, and how many partitions it creates or deletes. */
interface Mutation<Request, Item> {
  readonly items: (request: Request) => readonly Item[];
  readonly withItems: (request: Request, items: Item[]) => Request;
  readonly nameOf: (item: Item) => string;
  readonly partitionsOf: (item: Item, image: MetadataImage) => number;
}

/**
 * Enforces `controller_mutation_rate` (KIP-599). While a client exceeds the quota, the topics in its requests are
 * rejected. Topics that the controller rejects are not counted. `knowsError` is false for the versions of Kafka's
 * requests that predate the error. Such requests are executed, and the client is throttled.
 */
export function withMutationQuota<Request, Item>(
  handle: (deps: AdminDependencies, request: Request) => Promise<TopicResults>,
  { items, withItems, nameOf, partitionsOf }: Mutation<Request, Item>,
): Handler<Request, TopicResults, boolean> {
  return async ({ admin, quotas }, request, caller, knowsError = true) => {
    const { mutation } = quotas;
    if (!mutation.isActive || (request as { readonly validateOnly?: boolean }).validateOnly)
      return handle(admin, request);
    const client = { principal: caller.principal, clientId: caller.clientId ?? '' };
    const refusals = new Map<number, broker.TopicResult>();
    const recorded: number[] = [];
    const admitted = items(request).filter((item, i) => {
      const waitMs = knowsError ? mutation.waitMs(client) : 0;
      if (waitMs > 0) refusals.set(i, refusal(nameOf(item), waitMs));
      else recorded.push(partitionsOf(item, admin.publisher.image));
      if (waitMs === 0) mutation.use(client, recorded.at(-1) ?? 0);
      return waitMs === 0;
    });
    const response = admitted.length === 0 ? { topics: [] } : await handle(admin, withItems(request, admitted));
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
