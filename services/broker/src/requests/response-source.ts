import { errorCodes, kafkaError } from '@naru/kafka-protocol';
import { RpcError } from '@naru/rpc';
import type { Caller } from '../security/caller.ts';
import type { ShardConfirmation } from '../state-topics/shard-confirmation.ts';
import { type Awaitable, mapAwaitable } from './authorization/acl-rule.ts';
import type { RequestDependencies } from './request-dependencies.ts';

/**
 * The state from which a response comes. It decides what the broker confirms, so that it never presents outdated state
 * as current (row 65).
 *
 * - metadata: the metadata, or state that follows it. An isolated broker refuses the request before it handles it.
 * - broker: this broker's own state, or a response that the handler confirms itself.
 */
export type Source = 'metadata' | 'broker' | CoordinatorSource;

/** The state of groups, transactional ids or the scheduled records of topics. */
export interface CoordinatorSource {
  readonly coordinator: (deps: RequestDependencies) => ShardConfirmation;
  readonly keys: readonly string[];
  /** See `ConfirmationOptions`. */
  readonly isFrequent?: () => boolean;
}

const groups: CoordinatorSource['coordinator'] = (deps) => deps.groups.coordinator.confirmation;
const transactions: CoordinatorSource['coordinator'] = (deps) => deps.transactions.coordinator.confirmation;
const schedules: CoordinatorSource['coordinator'] = (deps) => deps.schedules.shards.confirmation;
const always = (): boolean => true;

export const ofBroker = (): Source => 'broker';

export function ofGroups({ groupIds }: { readonly groupIds: readonly string[] }): Source {
  return { coordinator: groups, keys: groupIds };
}

export function ofGroup({ groupId }: { readonly groupId: string }): Source {
  return { coordinator: groups, keys: [groupId] };
}

/** The requests with which a member joins a group and stays in it. */
export function ofMembership({ groupId }: { readonly groupId: string }): CoordinatorSource {
  return { coordinator: groups, keys: [groupId], isFrequent: always };
}

export function ofTransactions({ transactionalIds }: { readonly transactionalIds: readonly string[] }): Source {
  return { coordinator: transactions, keys: transactionalIds };
}

export function ofTransaction({ transactionalId }: { readonly transactionalId: string }): Source {
  return { coordinator: transactions, keys: [transactionalId] };
}

export function ofSchedules({ topic }: { readonly topic: string }): Source {
  return { coordinator: schedules, keys: [topic] };
}

/**
 * Refuses a request in the way of a broker that is down, after which every client asks another broker. In Kafka's
 * protocol, it closes the connection.
 */
export class IsolatedError extends RpcError {
  constructor({ groups: { brokerId } }: RequestDependencies) {
    super(
      'unavailable',
      `broker ${brokerId} may have missed changes, because it reaches neither the coordinators nor most brokers; ` +
        "use another broker, or run 'naru doctor'",
    );
  }
}

/** Calls `respond` unless this broker is isolated. Throws `IsolatedError` otherwise. */
export function unlessIsolated<Response>(
  deps: RequestDependencies,
  caller: Caller,
  respond: () => Awaitable<Response>,
): Awaitable<Response> {
  if (caller.isInspecting) return respond();
  return mapAwaitable(deps.currency.check(), (currency) => {
    if (currency === 'isolated') throw new IsolatedError(deps);
    return respond();
  });
}

export const notCoordinator = {
  ok: false,
  error: 'NOT_COORDINATOR',
  message: kafkaError(errorCodes.NOT_COORDINATOR).message,
} as const;

/** Calls `respond`, and returns the result of `refuse` instead if the coordinator may have been replaced. */
export function fromCoordinator<Response>(
  deps: RequestDependencies,
  caller: Caller,
  source: CoordinatorSource,
  respond: () => Awaitable<Response>,
  refuse: () => Awaitable<Response>,
): Promise<Response> {
  return source.coordinator(deps).run(
    source.keys,
    respond,
    (verdict, response) => {
      if (verdict === 'replaced') return refuse();
      return verdict === 'confirmed' ? response : unlessIsolated(deps, caller, () => response);
    },
    source,
  );
}
