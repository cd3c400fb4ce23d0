import type { Authorizer } from '../../security/authorizer.ts';
import type { Caller } from '../../security/caller.ts';
import { Access } from './access.ts';
import type { Awaitable, Rule } from './acl-rule.ts';
import type { Needs } from './required-acls.ts';

/**
 * A request handler combined with its authorization. `More` lists arguments that only one of the protocols supplies.
 * Both protocols reach handlers only in this form, so no request is served without authorization.
 */
export interface ClientCall<Request, Response, More extends unknown[] = []> {
  (request: Request, caller: Caller, ...more: More): Awaitable<Response>;
  readonly needs: Needs;
}

type Handler<Request, Response, More extends unknown[]> = (
  request: Request,
  caller: Caller,
  ...more: More
) => Awaitable<Response>;

export type Check = <Request, Response, More extends unknown[]>(
  rule: Rule<Request, Response>,
  handle: Handler<Request, Response, More>,
) => ClientCall<Request, Response, More>;

export function checkWith(authorizer: Authorizer): Check {
  return ({ needs, apply }, handle) => {
    return Object.assign(
      (...[request, caller, ...more]: Parameters<typeof handle>) =>
        apply(new Access(authorizer, caller), request, (allowed) => handle(allowed, caller, ...more)),
      { needs },
    );
  };
}
