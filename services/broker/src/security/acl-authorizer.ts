import { clusterName, type Operation, type ResourceAcls, type ResourceType, resourceTypes } from '../metadata/acl.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import { schedulesTopic } from '../metadata/schedules-topic.ts';
import { SharedMap } from '../metadata/shared-map.ts';
import { AclIndex } from './acl-index.ts';
import { isAllowed, isDenied } from './acl-permissions.ts';
import type { Authorizer, Verdict } from './authorizer.ts';
import type { Caller } from './caller.ts';

/** This broker's view of the cluster. See `MetadataPublisher`. */
export interface AclSource {
  readonly image: MetadataImage;
  /** False until the first snapshot has delivered the ACLs. */
  readonly ready: boolean;
}

export interface AclAuthorizerOptions {
  readonly source: AclSource;
  /** `super.users`: principals that are allowed every operation, regardless of the ACLs. */
  readonly superUsers: ReadonlySet<string>;
  /** `allow.everyone.if.no.acl.found`: the result for a resource without any ACL. */
  readonly allowsWithoutAcls: boolean;
}

/**
 * Authorizes with the ACLs of the current metadata image, in Kafka's order: super users, then any matching Deny, then
 * any matching Allow. Everything else is denied, including requests that arrive before the ACLs are known.
 */
export class AclAuthorizer implements Authorizer {
  readonly #source: AclSource;
  readonly #superUsers: ReadonlySet<string>;
  readonly #allowsWithoutAcls: boolean;
  readonly #indexes = new Map<ResourceType, AclIndex>(resourceTypes.map((type) => [type, new AclIndex()]));
  #indexed: SharedMap<ResourceAcls> = SharedMap.empty();

  constructor({ source, superUsers, allowsWithoutAcls }: AclAuthorizerOptions) {
    this.#source = source;
    this.#superUsers = superUsers;
    this.#allowsWithoutAcls = allowsWithoutAcls;
  }

  get version(): unknown {
    const { ready, image } = this.#source;
    return ready ? image.acls : undefined;
  }

  allows(caller: Caller, operation: Operation, type: ResourceType, name: string): boolean {
    if (this.#superUsers.has(caller.principal)) return true;
    // This topic has records of all others, so a wildcard or a default would bypass their ACLs.
    if (name === schedulesTopic && type === 'topic' && operation === 'read') return false;
    const index = this.#index(type);
    return index !== undefined && isAllowed(index.permissionsFor(caller, name), operation, this.#allowsWithoutAcls);
  }

  verdict(caller: Caller, operation: Operation, type: ResourceType, name: string): Verdict {
    if (this.#superUsers.has(caller.principal)) return 'allow';
    const permissions = this.#index(type)?.permissionsFor(caller, name);
    if (permissions === undefined || isDenied(permissions, operation)) return 'deny';
    return isAllowed(permissions, operation, false) ? 'allow' : undefined;
  }

  allowsAny(caller: Caller, operation: Operation, type: ResourceType): boolean {
    if (type === 'cluster') return this.allows(caller, operation, type, clusterName);
    if (this.#superUsers.has(caller.principal)) return true;
    return this.#index(type)?.allowsAny(caller, operation, this.#allowsWithoutAcls) ?? false;
  }

  /** Indexes a change now, so that changes do not add up for one request. Super users alone never need the index. */
  refresh(): void {
    if (this.#indexed.size > 0) this.#update(this.#source.image.acls);
  }

  /** Undefined while the ACLs are not known. */
  #index(type: ResourceType): AclIndex | undefined {
    const { ready, image } = this.#source;
    if (!ready) return undefined;
    if (image.acls !== this.#indexed) this.#update(image.acls);
    return this.#indexes.get(type);
  }

  #update(acls: SharedMap<ResourceAcls>): void {
    // Sorted, so that a first snapshot with many prefixes only appends to their table.
    for (const key of [...SharedMap.differences(this.#indexed, acls)].sort()) {
      const [before, after] = [this.#indexed.get(key), acls.get(key)];
      const { type } = ((after ?? before) as ResourceAcls).pattern;
      this.#indexes.get(type)?.replace(before, after);
    }
    this.#indexed = acls;
  }
}
