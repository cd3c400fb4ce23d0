import type { KafkaErrorName } from '@naru/kafka-protocol';
import { sliceItems, type TurnScheduler } from '@naru/runtime';
import { type Refusal, refuse } from '../../controller/core/refusal.ts';
import { type Authorizer, clusterName, type Operation, type ResourceType } from '../../security/authorizer.ts';
import type { Caller } from '../../security/caller.ts';
import { anyText, type Need, type Needs, type Permission, textOf } from './required-acls.ts';

/** The resources that a request or one of its items names. */
export type Resources = { readonly [Type in ResourceType]?: string };

export const theCluster: Resources = { cluster: clusterName };

const errorOf: { readonly [Type in ResourceType]: KafkaErrorName } = {
  topic: 'TOPIC_AUTHORIZATION_FAILED',
  group: 'GROUP_AUTHORIZATION_FAILED',
  cluster: 'CLUSTER_AUTHORIZATION_FAILED',
  'transactional-id': 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
};

const creationHint =
  'A Deny on the topic overrides Create on the cluster. Remove the Deny, or set ' +
  "allow.cluster.create.if.topic.denied=true on the brokers for Kafka's rule.";

/** Checks the current permissions of the client that sent a request. */
export class Access {
  readonly #authorizer: Authorizer;
  readonly #caller: Caller;
  readonly #scheduler: TurnScheduler | undefined;

  constructor(authorizer: Authorizer, caller: Caller, scheduler?: TurnScheduler) {
    this.#authorizer = authorizer;
    this.#caller = caller;
    this.#scheduler = scheduler;
  }

  /** Checks a long list over several turns. A short list never waits, so that no later request overtakes it. */
  checkEach<Item, Result>(items: readonly Item[], check: (item: Item) => Result): Result[] | Promise<Result[]> {
    return this.#scheduler && items.length > sliceItems ? this.#scheduler.collect(items, check) : items.map(check);
  }

  allows(operation: Operation, type: ResourceType, name: string): boolean {
    return this.#authorizer.allows(this.#caller, operation, type, name);
  }

  /** Returns undefined if the client has all required permissions. A requirement fails if its resource is not named. */
  refusal(needs: Needs, resources: Resources): Refusal | undefined {
    const missing = needs.find((need) => !this.#meets(need, resources));
    if (missing === undefined) return undefined;
    const named = this.#alternatives(missing, resources).filter(
      ({ type, isAny }) => isAny || resources[type] !== undefined,
    );
    // As in Kafka, the resource type determines the error. With several resources, the first one does.
    const error = errorOf[named[0]?.type ?? 'cluster'];
    const permission = anyText(named, resources);
    // The setting is named only if it would change the result.
    const hint = this.#meets(missing, resources, true) ? creationHint : undefined;
    this.#authorizer.onDenied?.(this.#caller, permission, hint);
    return refuse(error, `${this.#caller.principal} needs ${permission}.${hint === undefined ? '' : ` ${hint}`}`);
  }

  /** Like `refusal`, for resources whose names the client has not sent. Only the audit log names them. */
  namelessRefusal(needs: Needs, resources: Resources): Refusal | undefined {
    const refusal = this.refusal(needs, resources);
    return refusal && refuse(refusal.error, `${this.#caller.principal} needs ${textOf(needs)}.`);
  }

  /** Filters lists down to the items that the client may see. No denial is reported. */
  meets(needs: Needs, resources: Resources): boolean {
    return needs.every((need) => this.#meets(need, resources));
  }

  /** A permission on the cluster does not substitute for one that an ACL denies on the resource. */
  #alternatives(
    { oneOf }: Need,
    resources: Resources,
    createsDespiteDeny = this.#authorizer.createsDespiteDeny,
  ): readonly Permission[] {
    if (oneOf.length === 1) return oneOf;
    const denied = oneOf.find(({ operation, type }) => {
      if (createsDespiteDeny && operation === 'create') return false;
      const name = type === 'cluster' ? undefined : resources[type];
      return name !== undefined && this.#authorizer.verdict(this.#caller, operation, type, name) === 'deny';
    });
    return denied === undefined ? oneOf : [denied];
  }

  #meets(need: Need, resources: Resources, createsDespiteDeny?: boolean): boolean {
    return this.#alternatives(need, resources, createsDespiteDeny).some(({ operation, type, isAny, isExplicit }) => {
      if (isAny) return this.#authorizer.allowsAny(this.#caller, operation, type);
      const name = resources[type];
      if (isExplicit && name !== undefined)
        return this.#authorizer.verdict(this.#caller, operation, type, name) === 'allow';
      return name !== undefined && this.allows(operation, type, name);
    });
  }
}

/** Makes the rule of an API build its response to a request that is refused for another reason than a permission. */
export class RefusedAccess extends Access {
  readonly #refusal: Refusal;

  constructor(authorizer: Authorizer, caller: Caller, refusal: Refusal) {
    super(authorizer, caller);
    this.#refusal = refusal;
  }

  override refusal(): Refusal {
    return this.#refusal;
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
