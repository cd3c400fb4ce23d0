import { errorCodes } from '@naru/kafka-protocol';
import { RpcError } from '@naru/rpc';
import type { Refusal } from '../../controller/core/refusal.ts';
import type { Access, Resources } from './access.ts';
import type { Need, Needs } from './required-acls.ts';

/** Handlers respond synchronously or asynchronously. */
export type Awaitable<Response> = Response | Promise<Response>;

/** The permissions that an API requires, and its response to clients that lack them. */
export interface Rule<Request, Response> {
  readonly needs: Needs;
  /** Passes only the authorized parts of the request to the handler. */
  readonly apply: (
    access: Access,
    request: Request,
    handle: (allowed: Request) => Awaitable<Response>,
  ) => Awaitable<Response>;
}

/** A request that is allowed or denied as a whole. */
export function wholeRequest<Request, Response>(
  needs: Needs,
  resourcesOf: (request: Request) => Resources,
  refused: (refusal: Refusal, request: Request) => NoInfer<Response>,
): Rule<Request, Response> {
  return {
    needs,
    apply: (access, request, handle) => {
      const refusal = access.refusal(needs, resourcesOf(request));
      return refusal === undefined ? handle(request) : refused(refusal, request);
    },
  };
}

type Item<List> = List extends readonly (infer Each)[] ? Each : never;

/** The fields of the response other than the results. */
type Rest<Response, Out extends keyof Response> = [Exclude<keyof Response, Out>] extends [never]
  ? { readonly rest?: undefined; readonly handlesEmptyList?: undefined }
  : /** When no item is allowed: these fields, or what the handler responds for an empty list. */
      | { readonly rest: Omit<Response, Out>; readonly handlesEmptyList?: undefined }
      | { readonly rest?: undefined; readonly handlesEmptyList: true };

type Items<Request, Response, In extends keyof Request, Out extends keyof Response> = Rest<Response, Out> & {
  /** Field of the request that lists the items, and field of the response that lists their results. */
  readonly of: readonly [In, Out];
  readonly resources: (item: Item<Request[In]>, request: Request) => Resources;
  readonly refused: (item: Item<Request[In]>, refusal: Refusal) => Item<Response[Out]>;
};

/**
 * A request with several items, each of which is allowed or denied. The response lists the results in the order of the
 * request, as if the handler had rejected the denied items.
 */
export function eachItem<Request, Response, In extends keyof Request, Out extends keyof Response>(
  needs: Needs,
  { of: [input, output], resources, refused, rest, handlesEmptyList }: Items<Request, Response, In, Out>,
): Rule<Request, Response> {
  return {
    needs,
    apply: (access, request, handle) => {
      const items = request[input] as Item<Request[In]>[];
      const checked = access.checkEach(items, (item) => access.refusal(needs, resources(item, request)));
      return mapAwaitable(checked, (refusals) => {
        if (refusals.every((refusal) => refusal === undefined)) return handle(request);
        const merged = (response: Response): Response => {
          const results = response[output] as Item<Response[Out]>[];
          let next = 0;
          const all = items.flatMap((item, i) => {
            const refusal = refusals[i];
            return refusal === undefined ? results.slice(next, ++next) : [refused(item, refusal)];
          });
          return { ...response, [output]: all };
        };
        const allowed = items.filter((_, i) => refusals[i] === undefined);
        // Most handlers interpret an empty list as "everything", or reject it.
        if (allowed.length === 0 && !handlesEmptyList) return merged({ ...rest, [output]: [] } as Response);
        return mapAwaitable(handle({ ...request, [input]: allowed }), merged);
      });
    },
  };
}

export function mapAwaitable<From, To>(result: Awaitable<From>, map: (from: From) => Awaitable<To>): Awaitable<To> {
  return result instanceof Promise ? result.then(map) : map(result);
}

/** The fields of an error in responses. */
export function errorFields({ error, message }: Refusal): { errorCode: number; errorMessage: string } {
  return { errorCode: errorCodes[error], errorMessage: message };
}

/** A request for items of a group, which also requires a permission on the group. */
export function inGroup<Request extends { readonly groupId: string }, Response>(
  ofGroup: Need,
  refused: (refusal: Refusal, request: Request) => NoInfer<Response>,
  ofItems: Rule<Request, Response>,
): Rule<Request, Response> {
  const group: Rule<Request, Response> = wholeRequest([ofGroup], ({ groupId }) => ({ group: groupId }), refused);
  return {
    needs: [ofGroup, ...ofItems.needs],
    apply: (access, request, handle) =>
      group.apply(access, request, (allowed) => ofItems.apply(access, allowed, handle)),
  };
}

/** For responses that have no error field. */
export function permissionDenied({ message }: Refusal): never {
  throw new RpcError('permission-denied', message);
}
