import { type Admin, AuthorizationError, type MayFail, type ScramCredentialAlteration } from '@naru/client';
import type { ClusterFile } from './cluster-file.ts';
import { batchesOf, batchSize } from './cluster-state.ts';
import type { Logins } from './logins.ts';
import { type Allowances, type Change, type Plan, planChanges } from './plan.ts';
import { Mistake } from './yaml-values.ts';

export interface Result {
  /** Only `applied` and `interrupted` can have changed the cluster. */
  readonly outcome: 'refused' | 'planned' | 'applied' | 'interrupted';
  /** The changes that were made or, in a dry run, the difference. */
  readonly changes: readonly Pick<Change, 'sign' | 'text'>[];
  readonly extras: readonly string[];
  readonly mistakes: readonly Mistake[];
}

/** One request. `send` returns the outcome of each change. */
interface Step {
  readonly changes: readonly Change[];
  send(options: { readonly validateOnly: boolean }): Promise<readonly (MayFail | undefined)[]>;
}

/** Makes the cluster match the file, after the brokers have validated every change that they can validate. */
export async function applyFile(
  admin: Admin,
  logins: Logins,
  file: ClusterFile,
  options: Allowances & { readonly 'dry-run'?: boolean },
): Promise<Result> {
  if (file.mistakes.length > 0) return { outcome: 'refused', changes: [], extras: [], mistakes: file.mistakes };
  const plan = await planChanges(admin, logins, file, options);
  const { extras, mistakes } = plan;
  const steps = stepsOf(admin, plan);
  const run = async ({ changes, send }: Step, validateOnly: boolean): Promise<Result['changes']> => {
    const outcomes = await send({ validateOnly });
    return changes.flatMap(({ line, sign, text }, i) => {
      const error = outcomes[i]?.error;
      if (error !== undefined) plan.refuse({ line }, `${text}: ${error.message}`);
      return error === undefined ? { sign, text } : [];
    });
  };
  let valid: Result['changes'] = [];
  for (const step of steps) valid = valid.concat(await run(step, true));
  await checkAlterPermission(admin, plan);
  if (options['dry-run'])
    return { outcome: mistakes.length > 0 ? 'refused' : 'planned', changes: valid, extras, mistakes };
  if (mistakes.length > 0) return { outcome: 'refused', changes: [], extras: [], mistakes };
  let changes: Result['changes'] = [];
  for (const step of steps) {
    try {
      changes = changes.concat(await run(step, false));
    } catch (error) {
      mistakes.push(new Mistake(step.changes[0] as Change, (error as Error).message));
    }
    if (mistakes.length > 0) return { outcome: 'interrupted', changes, extras: [], mistakes };
  }
  return { outcome: 'applied', changes, extras, mistakes };
}

/**
 * Changes that can hinder the command come last: a quota can throttle it, an ACL can revoke its permissions, and its
 * own new password prevents further connections. All ACLs are in one request, which the broker authorizes once.
 */
function stepsOf(admin: Admin, plan: Plan): Step[] {
  type Send<T> = (requests: T[], options: { readonly validateOnly: boolean }) => ReturnType<Step['send']>;
  const steps = <T>(all: readonly Change<T>[], send: Send<T>, size = batchSize): Step[] =>
    Array.from(batchesOf(all, size), (changes) => {
      const requests = changes.map(({ request }) => request);
      return { changes, send: (options) => send(requests, options) };
    });
  const setPasswords: Send<ScramCredentialAlteration> = async (requests, { validateOnly }) => {
    const outcomes = validateOnly ? [] : await admin.alterUserScramCredentials(requests);
    return requests.map(({ user }) => outcomes.find((outcome) => outcome.user === user));
  };
  return [
    ...steps(plan.topics, (requests, options) => admin.createTopics(requests, options)),
    ...steps(plan.settings, (requests, options) => admin.incrementalAlterConfigs(requests, options)),
    ...steps(plan.partitions, (requests, options) => admin.createPartitions(requests, options)),
    ...steps(plan.users, setPasswords),
    ...steps(plan.quotas, (requests, options) => admin.alterClientQuotas(requests, options)),
    ...steps(plan.acls, async (acls, { validateOnly }) => (validateOnly ? [] : admin.createAcls(acls)), Infinity),
    ...steps(plan.ownPasswords, setPasswords),
  ];
}

/**
 * The requests for users and ACLs have no `validateOnly`. Both need Alter on the cluster, which brokers check before
 * they reject a user without a name.
 */
async function checkAlterPermission(admin: Admin, plan: Plan): Promise<void> {
  const first = plan.users[0] ?? plan.acls[0] ?? plan.ownPasswords[0];
  if (first === undefined) return;
  const [outcome] = await admin.alterUserScramCredentials([{ user: '', mechanism: 'SCRAM-SHA-512' }]);
  if (outcome?.error instanceof AuthorizationError) plan.refuse(first, `${first.text}: ${outcome.error.message}`);
}
