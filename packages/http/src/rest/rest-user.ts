import { HttpError } from '../http-error.ts';

/** The operations of the cluster's ACLs from which the services derive their permissions. */
export type RestOperation = 'read' | 'write' | 'delete' | 'alter' | 'describe' | 'describe-configs' | 'alter-configs';

export interface RestUser {
  readonly name: string;
  /** Whether ACLs apply. The users of a file and the holder of a token have all permissions. */
  readonly isRestricted: boolean;
  /** Tests a permission on the cluster. With a topic, it must be called inside of `decide`. */
  may(operation: RestOperation, topic?: string): boolean;
  /** Repeats a synchronous function without side effects until the permissions that it tests have been fetched. */
  decide<Result>(decision: () => Result): Promise<Result>;
}

export function unrestrictedUser(name: string): RestUser {
  return { name, isRestricted: false, may: () => true, decide: async (decision) => decision() };
}

export const nobody: RestUser = { ...unrestrictedUser('ANONYMOUS'), isRestricted: true, may: () => false };

/** Fails with status 403, in the words of a broker. */
export function requirePermission(user: RestUser, operation: RestOperation, topic?: string): void {
  if (user.may(operation, topic)) return;
  const name = operation.replace(/(?:^|-)(\w)/g, (_, letter: string) => letter.toUpperCase());
  throw new HttpError(403, `${user.name} needs ${name} on ${topic === undefined ? 'Cluster' : `Topic '${topic}'`}.`);
}
