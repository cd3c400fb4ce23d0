import { errorCodes } from '@naru/kafka-protocol';
import type { KafkaError, KafkaErrorClass } from '../errors.ts';

/**
 * Resolves with one outcome for each topic, group or partition of the call, in the order of the request. If any of them
 * failed, it rejects with an error of the first failure's class, whose `outcomes` has all outcomes.
 */
export interface Outcomes<Outcome, Resolved = Outcome & { readonly error: undefined }> extends Promise<Resolved[]> {
  /** Resolves even if items failed. Check the `error` of each outcome. */
  settled(): Promise<Outcome[]>;
  /** Throws the first `error` of the outcomes, even one that is no failure, such as `TopicExistsError`. */
  orThrow(): Promise<Outcome[]>;
}

/** The outcomes of a call for which some errors are no failures, so that it can resolve with an `error`. */
export type OutcomesWithErrors<Outcome> = Outcomes<Outcome, Outcome>;

/** An outcome that may have an error of its own. */
export interface MayFail {
  readonly error?: KafkaError | undefined;
}

/** The errors that are no failures: the requested state holds already, or the answer is that a name does not exist. */
const harmlessCodes: Readonly<Record<string, number>> = {
  createTopics: errorCodes.TOPIC_ALREADY_EXISTS,
  electLeaders: errorCodes.ELECTION_NOT_NEEDED,
  describeTopics: errorCodes.UNKNOWN_TOPIC_OR_PARTITION,
  describeGroups: errorCodes.GROUP_ID_NOT_FOUND,
  describeShareGroups: errorCodes.GROUP_ID_NOT_FOUND,
  describeStreamsGroups: errorCodes.GROUP_ID_NOT_FOUND,
};
const namedFailuresMax = 3;

/** Returns the outcomes, or throws the first error among them. */
export function orThrow<Outcome extends object>(outcomes: readonly Outcome[]): readonly Outcome[] {
  for (const { error } of outcomes as readonly MayFail[]) if (error !== undefined) throw error;
  return outcomes;
}

/** Returns the result of the admin call with the name `call`. */
export function outcomesOf<Outcome extends object>(
  call: string,
  outcomes: Promise<Outcome[]>,
): Outcomes<Outcome, never> {
  const checked = outcomes.then((all) => throwFailures(call, all) as never[]);
  const settled = (): Promise<Outcome[]> => {
    // The caller has chosen the other promise, so the rejection of this one must not end the process.
    checked.catch(() => {});
    return outcomes.then((all) => all);
  };
  return Object.assign(checked, { settled, orThrow: async () => orThrow(await settled()) as Outcome[] });
}

function throwFailures(call: string, outcomes: readonly MayFail[]): readonly MayFail[] {
  const failed = outcomes.filter(({ error }) => error !== undefined && error.code !== harmlessCodes[call]);
  const first = failed[0]?.error;
  if (first === undefined) return outcomes;
  const named = failed.slice(0, namedFailuresMax).map((one) => `${subjectOf(one)}: ${one.error?.message}`);
  if (failed.length > named.length) named.push(`and ${failed.length - named.length} more`);
  // A new error, because the first one is among the outcomes, and a logger could not serialize the cycle.
  const error = new (first.constructor as KafkaErrorClass)(`${call} failed for ${named.join('; ')}`, first);
  throw Object.assign(error, { outcomes });
}

function subjectOf(outcome: object): string {
  const { acl, filter, entity, user, ...rest } = outcome as Record<string, unknown>;
  if (acl !== undefined || filter !== undefined) return `the ACL ${JSON.stringify(acl ?? filter)}`;
  if (entity !== undefined) return `the quotas of ${JSON.stringify(entity)}`;
  if (user !== undefined) return `the user ${user}`;
  const { name, id, groupId, transactionalId, resource, topic, partition, memberId, groupInstanceId } = rest;
  if (topic !== undefined) return partition === undefined ? String(topic) : `${topic}-${partition}`;
  const { type, name: resourceName } = Object(resource) as Record<string, unknown>;
  if (type !== undefined) return `the ${type} '${resourceName}'`;
  return String(name ?? id ?? groupId ?? transactionalId ?? (groupInstanceId || memberId));
}
