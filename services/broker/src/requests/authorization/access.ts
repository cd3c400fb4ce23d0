import type { KafkaErrorName } from '@naru/kafka-protocol';
import { type Refusal, refuse } from '../../controller/core/refusal.ts';
import { type Authorizer, clusterName, type Operation, type ResourceType } from '../../security/authorizer.ts';
import type { Caller } from '../../security/caller.ts';
import { anyText, type Need, type Needs } from './required-acls.ts';

/** The resources that a request, or an item of it, names. */
export type Resources = { readonly [Type in ResourceType]?: string };

export const theCluster: Resources = { cluster: clusterName };

const errorOf: { readonly [Type in ResourceType]: KafkaErrorName } = {
  topic: 'TOPIC_AUTHORIZATION_FAILED',
  group: 'GROUP_AUTHORIZATION_FAILED',
  cluster: 'CLUSTER_AUTHORIZATION_FAILED',
  'transactional-id': 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
};

/** What the client of a request may do now. */
export class Access {
  readonly #authorizer: Authorizer;
  readonly #caller: Caller;

  constructor(authorizer: Authorizer, caller: Caller) {
    this.#authorizer = authorizer;
    this.#caller = caller;
  }

  allows(operation: Operation, type: ResourceType, name: string): boolean {
    return this.#authorizer.allows(this.#caller, operation, type, name);
  }

  /** Undefined when the client has everything that is needed. A need for a resource that is not named is not met. */
  refusal(needs: Needs, resources: Resources): Refusal | undefined {
    const missing = needs.find((need) => !this.#meets(need, resources));
    if (missing === undefined) return undefined;
    const named = missing.oneOf.filter(({ type, isAny }) => isAny || resources[type] !== undefined);
    // Kafka's error is that of the resource; of several, the first.
    const error = errorOf[named[0]?.type ?? 'cluster'];
    const permission = anyText(named, resources);
    this.#authorizer.onDenied?.(this.#caller, permission);
    return refuse(error, `${this.#caller.principal} needs ${permission}.`);
  }

  /** For lists that show only what the client may see: nothing is refused. */
  meets(needs: Needs, resources: Resources): boolean {
    return needs.every((need) => this.#meets(need, resources));
  }

  #meets({ oneOf }: Need, resources: Resources): boolean {
    return oneOf.some(({ operation, type, isAny }) => {
      if (isAny) return this.#authorizer.allowsAny(this.#caller, operation, type);
      const name = resources[type];
      return name !== undefined && this.allows(operation, type, name);
    });
  }
}

/** For requests that concern only the cluster. */
export function clusterRefusal(
  { authorizer }: { readonly authorizer: Authorizer },
  needs: Needs,
  caller: Caller,
): Refusal | undefined {
  return new Access(authorizer, caller).refusal(needs, theCluster);
}
