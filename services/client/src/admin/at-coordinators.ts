import { errorCodes } from '@naru/kafka-protocol';
import { groupMethods, type groups } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import type { HasMoved } from '../cluster/broker-calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { hasCoordinatorMoved } from '../cluster/coordinator-link.ts';
import { KafkaError } from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import { retried } from './retried.ts';

export interface ErrorFields {
  readonly errorCode: number;
  readonly errorMessage: string;
}

/** A request for several groups or transactional ids of one coordinator. */
export interface KeysCall<Result> {
  readonly keyType: number;
  readonly deadlineMs: number;
  /** Sends one attempt, and returns the results in the order of the keys. */
  ask(brokerId: number, keys: string[], hasMoved: HasMoved): Promise<readonly Result[]>;
}

export interface Coordinated<Result> {
  readonly response: Result;
  readonly coordinator: groups.Coordinator;
}

export const keyTypes = { group: 0, transaction: 1 } as const;
const keysPerRequest = 1_000;

/**
 * Sends one request to each coordinator, and returns a response or an error for each key. A key whose coordinator has
 * moved or is unavailable is requested again until the deadline.
 */
export async function askCoordinators<Result extends ErrorFields>(
  cluster: Cluster,
  keys: readonly string[],
  { keyType, deadlineMs, ask }: KeysCall<Result>,
): Promise<Map<string, Coordinated<Result> | KafkaError>> {
  const results = new Map<string, Coordinated<Result> | KafkaError>();
  const isOpen = (key: string): boolean => {
    const result = results.get(key);
    return result === undefined || (result instanceof KafkaError && result.retriable);
  };
  const fail = (own: readonly string[]) => (error: unknown) => {
    if (!(error instanceof KafkaError)) throw error;
    for (const key of own) if (isOpen(key)) results.set(key, error);
  };
  const askOne = async (coordinator: groups.Coordinator, own: string[]): Promise<void> => {
    const hasMoved: HasMoved = (id) => hasCoordinatorMoved(cluster, { keyType, keys: own }, id);
    for (const [i, response] of (await ask(coordinator.nodeId, own, hasMoved)).entries())
      results.set(own[i] as string, isElsewhere(response) ? errorOf(response) : { response, coordinator });
  };
  const attempt = async (open: string[]): Promise<void> => {
    const lookup = { keyType, keys: open };
    const { coordinators } = await cluster.connections.callAny(groupMethods.findCoordinator, lookup, deadlineMs);
    const found = coordinators.map((coordinator, i) => ({ coordinator, key: open[i] as string }));
    for (const { key, coordinator } of found) if (coordinator.errorCode !== 0) results.set(key, errorOf(coordinator));
    const known = found.filter(({ coordinator }) => coordinator.errorCode === 0);
    const requests = [...groupBy(known, ({ coordinator }) => coordinator.nodeId).values()].map((entries) => {
      const own = entries.map(({ key }) => key);
      return askOne(entries[0]?.coordinator as groups.Coordinator, own).catch(fail(own));
    });
    await Promise.all(requests);
    const left = open.find(isOpen);
    if (left !== undefined) throw results.get(left);
  };
  const unique = [...new Set(keys)];
  for (let from = 0; from < unique.length; from += keysPerRequest) {
    const part = unique.slice(from, from + keysPerRequest);
    await retried(cluster, deadlineMs, () => attempt(part.filter(isOpen))).catch(fail(part));
  }
  return results;
}

/** Same as `askCoordinators`, but throws the first error. */
export async function askCoordinatorsOrThrow<Result extends ErrorFields>(
  cluster: Cluster,
  keys: readonly string[],
  call: KeysCall<Result>,
): Promise<Map<string, Coordinated<Result>>> {
  const results = await askCoordinators(cluster, keys, call);
  for (const result of results.values()) if (result instanceof KafkaError) throw result;
  return results as Map<string, Coordinated<Result>>;
}

function isElsewhere({ errorCode }: ErrorFields): boolean {
  return (
    errorCode === errorCodes.NOT_COORDINATOR ||
    errorCode === errorCodes.COORDINATOR_NOT_AVAILABLE ||
    errorCode === errorCodes.COORDINATOR_LOAD_IN_PROGRESS
  );
}

function errorOf({ errorCode, errorMessage }: ErrorFields): KafkaError {
  return errorFromCode(errorCode, errorMessage);
}
