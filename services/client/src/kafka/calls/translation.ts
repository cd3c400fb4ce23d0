import { RpcError, type UnaryMethod } from '@naru/rpc';
import type { TopicPartition } from '../../topic-partition.ts';
import type { ClientState } from '../client-state.ts';
import type { KafkaConnection } from '../connection.ts';
import type { ConnectionPool } from '../connection-pool.ts';

export interface CallContext {
  /** The call has exclusive use of this connection until it returns. */
  readonly connection: KafkaConnection;
  readonly pool: ConnectionPool;
  readonly state: ClientState;
}

/** Implements one of the SDK's calls with Kafka's requests. */
export interface Translation<Request = unknown, Response = unknown> {
  readonly path: string;
  run(request: Request, context: CallContext): Promise<Response>;
  /** Whether the response is important enough that an abort should wait briefly for it. */
  needsResponse?(request: Request): boolean;
}

export function translate<Request, Response>(
  { path }: UnaryMethod<Request, Response>,
  run: (request: Request, context: CallContext) => Promise<NoInfer<Response>>,
  options: Pick<Translation<Request>, 'needsResponse'> = {},
): Translation<Request, Response> {
  return { path, run, ...options };
}

/** Kafka's responses have a null or absent message where the SDK's responses have an empty string. */
export function withMessage<Result extends { readonly errorCode: number; readonly errorMessage?: string | null }>(
  result: Result,
): Omit<Result, 'errorMessage'> & { errorMessage: string } {
  return { ...result, errorMessage: result.errorMessage ?? '' };
}

/** The SDK expects results in the order of its request. Kafka returns them in any order. */
export function inOrderOf<Result>(
  keys: readonly string[],
  results: readonly Result[],
  keyOf: (result: Result) => string,
): Result[] {
  const byKey = new Map(results.map((result) => [keyOf(result), result]));
  return keys.map((key) => {
    const result = byKey.get(key);
    if (result === undefined) throw new RpcError('internal', `the response of the broker omits ${key}`);
    return result;
  });
}

export function inPartitionOrderOf<Result extends TopicPartition>(
  asked: readonly TopicPartition[],
  results: readonly Result[],
): Result[] {
  const keyOf = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`;
  return inOrderOf(asked.map(keyOf), results, keyOf);
}
