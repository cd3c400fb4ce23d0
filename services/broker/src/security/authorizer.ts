import type { Operation, ResourceType } from '../metadata/acl.ts';
import type { Caller } from './caller.ts';

export { clusterName, type Operation, type ResourceType } from '../metadata/acl.ts';

/** The result of the ACLs that match a request, or undefined if none does. */
export type Verdict = 'allow' | 'deny' | undefined;

/** Decides whether a client may perform an operation on a resource. */
export interface Authorizer {
  allows(caller: Caller, operation: Operation, type: ResourceType, name: string): boolean;
  /** Unlike `allows`, applies no default. A super user always has the verdict `allow`. */
  verdict(caller: Caller, operation: Operation, type: ResourceType, name: string): Verdict;
  /** Whether `caller` is allowed the operation on at least one possible resource of this type. */
  allowsAny(caller: Caller, operation: Operation, type: ResourceType): boolean;
  /** Changes whenever a result may have changed, so that callers can invalidate cached results. */
  readonly version: unknown;
  /** `allow.cluster.create.if.topic.denied`. */
  readonly createsDespiteDeny?: boolean;
  /** Called for every denied request or request item. `needs` is the missing permission. */
  readonly onDenied?: ((caller: Caller, needs: string, hint?: string) => void) | undefined;
}

/** For a broker without `authorizer.class.name`. */
export const everythingAllowed: Authorizer = {
  allows: () => true,
  verdict: () => 'allow',
  allowsAny: () => true,
  version: undefined,
};
