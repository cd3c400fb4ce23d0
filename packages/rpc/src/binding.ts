import type { StreamMethod, UnaryMethod } from './method.ts';
import type { ServiceBinding, StreamHandler, UnaryHandler } from './rpc.ts';

/**
 * A binding as the transports use it. `unary()` and `stream()` have checked that the types of the method and the
 * handler match.
 */
export type Binding =
  | {
      readonly kind: 'unary';
      readonly path: string;
      readonly method: UnaryMethod<unknown, unknown>;
      readonly handler: UnaryHandler<unknown, unknown>;
    }
  | {
      readonly kind: 'stream';
      readonly path: string;
      readonly method: StreamMethod<unknown, unknown>;
      readonly handler: StreamHandler<unknown, unknown>;
    };

/** Binds a method with one request and one response to its handler. */
export function unary<Request, Response>(
  method: UnaryMethod<Request, Response>,
  handler: UnaryHandler<Request, Response>,
): ServiceBinding {
  return { kind: 'unary', path: method.path, method, handler } as ServiceBinding;
}

/** Binds a method that streams in both directions to the handler of its new streams. */
export function stream<Request, Response>(
  method: StreamMethod<Request, Response>,
  handler: StreamHandler<Request, Response>,
): ServiceBinding {
  return { kind: 'stream', path: method.path, method, handler } as ServiceBinding;
}

/** Returns the bindings by path. Throws if two bindings have the same path. */
export function bindingsByPath(services: readonly ServiceBinding[]): ReadonlyMap<string, Binding> {
  const bindings = new Map<string, Binding>();
  for (const service of services as readonly Binding[]) {
    if (bindings.has(service.path)) throw new Error(`two handlers for ${service.path}`);
    bindings.set(service.path, service);
  }
  return bindings;
}
