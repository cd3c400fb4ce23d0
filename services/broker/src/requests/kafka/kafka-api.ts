import type { Api, Decoded, Encodable, Fields, VersionRange } from '@naru/kafka-protocol';
import type { LazySet } from '@naru/runtime';
import type { Caller } from '../../security/caller.ts';
import type { LaterWork } from '../../traffic/request-metrics.ts';
import type { Needs } from '../authorization/required-acls.ts';
import { smallCost } from '../limits/request-costs.ts';
import type { ResponseShare } from '../limits/response-memory.ts';

/** The result of a request. */
export type KafkaResult<Response> =
  | {
      readonly kind: 'response';
      readonly response: Response;
      /** The records in the response. They are valid only during `respond`, unless they are retained. */
      readonly borrowed?: readonly Uint8Array[] | undefined;
      /** Why the connection is closed after this response. */
      readonly closing?: string | undefined;
      readonly work?: LaterWork | undefined;
    }
  /** acks=0: no response is sent. */
  | { readonly kind: 'none'; readonly work?: LaterWork | undefined }
  /** The connection is closed, which is how Kafka reports an error to a producer with acks=0. */
  | { readonly kind: 'close'; readonly reason: string };

/** The client that sent a request. */
export interface KafkaCaller extends Caller {
  readonly clientId: string;
  /** The version of ApiVersions, if the connection has sent that request but no Metadata since. */
  readonly handshakeVersion?: number | undefined;
}

export interface KafkaCall<Request, Response> {
  readonly request: Request;
  readonly caller: KafkaCaller;
  readonly version: number;
  /** The broker's memory for responses, which limits the records of a fetch. */
  readonly share?: ResponseShare | undefined;
  /** The functions that are called when the connection closes. */
  readonly closeListeners?: LazySet<() => void> | undefined;
  /** Called once, possibly before `serve` returns. */
  readonly respond: (result: KafkaResult<Response>) => void;
}

/** An API as the listener serves it in Kafka's protocol. */
export interface KafkaApi<Request = never, Response = never> {
  readonly api: Api;
  /** The versions that are advertised and served. */
  readonly versions: VersionRange;
  /**
   * Memory that a request occupies until it completes, in addition to its own bytes. It counts against
   * `queued.max.request.bytes`.
   */
  readonly costBytes: number;
  /**
   * Maximum number of requests of this API that run concurrently on a connection. With 0, the request runs alone, as
   * all requests do in Kafka, so that a request that follows a change observes the change.
   */
  readonly overlappingMax: number;
  /** The required permissions. They are checked by the call that the API shares with gRPC, or by its handler. */
  readonly needs: Needs;
  /** Can return a function that cancels the request; `respond` is not called after that. */
  readonly serve: (call: KafkaCall<Request, Response>) => (() => void) | undefined;
}

export interface KafkaApiOptions {
  readonly versions: readonly [min: number, max: number];
  readonly needs: Needs;
  readonly costBytes?: number;
  readonly overlappingMax?: number;
}

/** An API whose handler responds by callback. */
export function kafkaApi<Request extends Fields, Response extends Fields>(
  api: Api<Request, Response>,
  options: KafkaApiOptions,
  serve: (call: KafkaCall<Decoded<Request>, Encodable<Response>>) => (() => void) | undefined,
): KafkaApi {
  const [min, max] = options.versions;
  return {
    api: api as unknown as Api,
    versions: { min, max },
    costBytes: options.costBytes ?? smallCost,
    overlappingMax: options.overlappingMax ?? 0,
    needs: options.needs,
    serve: serve as unknown as KafkaApi['serve'],
  };
}

/**
 * Called for an exception, after which the connection is closed. Returns the reason if the handler threw the exception
 * in order to close the connection.
 */
export type ErrorHandler = (error: unknown, name: string) => string | undefined;

const closingReasons = new WeakMap<object, string>();

/** Makes `simpleApi` close the connection after this response. */
export function lastResponse<Response extends object>(response: Response, reason: string): Response {
  closingReasons.set(response, reason);
  return response;
}

/** An API whose handler returns its response. */
export function simpleApi<Request extends Fields, Response extends Fields>(
  api: Api<Request, Response>,
  options: KafkaApiOptions & { readonly onError: ErrorHandler },
  handle: (
    request: Decoded<Request>,
    version: number,
    caller: KafkaCaller,
  ) => Encodable<Response> | Promise<Encodable<Response>>,
): KafkaApi {
  return kafkaApi(api, options, ({ request, version, caller, respond }) => {
    const failed = (error: unknown): void => {
      const reason = options.onError(error, api.name) ?? `${api.name} failed unexpectedly`;
      respond({ kind: 'close', reason });
    };
    const responded = (response: Encodable<Response>): void =>
      respond({ kind: 'response', response, closing: closingReasons.get(response) });
    try {
      const result = handle(request, version, caller);
      if (result instanceof Promise) result.then(responded, failed);
      else responded(result);
    } catch (error) {
      failed(error);
    }
    return undefined;
  });
}
