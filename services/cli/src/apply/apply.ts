import {
  type Admin,
  AuthorizationError,
  type MayFail,
  type ScramCredentialAlteration,
  ThrottlingQuotaExceededError,
} from '@naru/client';
import { type Runtime, sleep } from '@naru/runtime';
import { batchesOf } from '../batches.ts';
import type { ClusterFile, Located } from './cluster-file.ts';
import { batchSize } from './cluster-state.ts';
import type { Logins } from './logins.ts';
import { type Change, type Plan, type PlanFlags, planChanges } from './plan.ts';
import type { Mistake } from './yaml-values.ts';

export interface Result {
  /** Only `applied` and `interrupted` can have changed the cluster. */
  readonly outcome: 'refused' | 'planned' | 'applied' | 'interrupted';
  /** The changes that were made or, in a dry run, the difference. */
  readonly changes: readonly Pick<Change, 'sign' | 'text'>[];
  readonly extras: readonly string[];
  readonly mistakes: readonly Mistake[];
  readonly warnings: readonly Located<string>[];
}

export interface ApplyOptions extends PlanFlags {
  readonly 'dry-run'?: boolean;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  /** Ends the run after the current request. */
  readonly signal: AbortSignal;
  /** The client's `default.api.timeout.ms`. */
  readonly timeoutMs: number;
  readonly onQuotaWait?: () => void;
}

/** One request. `send` returns the outcome of each of the given changes. */
interface Step {
  readonly changes: readonly Change[];
  send(changes: readonly Change[], validateOnly: boolean): Promise<readonly (MayFail | undefined)[]>;
}

const quotaName = 'controller_mutation_rate';
/** How long the quota may prevent all progress, unless the timeout is longer. */
const quotaWaitMs = 300_000;
const quotaPauseMs = 500;
/** How long an interrupted run waits for its last response. Docker kills a process after 10 seconds. */
const lastResponseMs = 5_000;
const nothing = { changes: [], extras: [], mistakes: [], warnings: [] };

/** Makes the cluster match the file, after the brokers have validated every change that they can validate. */
export async function applyFile(
  admin: Admin,
  logins: Logins,
  file: ClusterFile,
  options: ApplyOptions,
): Promise<Result> {
  if (file.mistakes.length > 0) return { ...nothing, outcome: 'refused', mistakes: file.mistakes };
  const checking = planChanges(admin, logins, file, options).then(async (plan) => ({
    plan,
    valid: await validate(admin, plan),
  }));
  const checked = await unlessInterrupted(checking, 0, options);
  if (checked === undefined) return { ...nothing, outcome: 'refused' };
  const { plan, valid } = checked;
  const { extras, mistakes, warnings } = plan;
  if (options['dry-run'])
    return { outcome: mistakes.length > 0 ? 'refused' : 'planned', changes: valid, extras, mistakes, warnings };
  if (mistakes.length > 0) return { ...nothing, outcome: 'refused', mistakes, warnings };
  let changes: Result['changes'] = [];
  for (const step of stepsOf(admin, plan)) {
    const made = await execute(plan, step, options);
    changes = changes.concat(made.map(({ sign, text }) => ({ sign, text })));
    if (made.length < step.changes.length) return { outcome: 'interrupted', changes, extras: [], mistakes, warnings };
  }
  return { outcome: 'applied', changes, extras, mistakes, warnings };
}

/** Returns the valid changes, and refuses the others. */
async function validate(admin: Admin, plan: Plan): Promise<Result['changes']> {
  const valid: Result['changes'][number][] = [];
  for (const { changes, send } of stepsOf(admin, plan)) {
    const outcomes = await send(changes, true);
    for (const [i, { line, sign, text }] of changes.entries()) {
      const error = outcomes[i]?.error;
      if (error === undefined) valid.push({ sign, text });
      else plan.refuse({ line }, `${text}: ${error.message}`);
    }
  }
  await checkAlterPermission(admin, plan);
  return valid;
}

/**
 * Returns the changes that were made. It repeats throttled changes itself, because the SDK would give up at its timeout
 * despite progress, and an aborted call would not return the completed changes.
 */
async function execute(plan: Plan, step: Step, options: ApplyOptions): Promise<Change[]> {
  const { runtime, signal, timeoutMs } = options;
  const made: Change[] = [];
  let progressAtMs = runtime.clock.monotonicMs();
  for (let open = step.changes; !signal.aborted; await sleep(runtime.timers, quotaPauseMs)) {
    const first = open[0] as Change;
    const sending = step.send(open, false).catch((error: Error) =>
      // Over Kafka's protocol, the client holds a request back during a throttle, even beyond its timeout.
      [error, error.cause].some((each) => each instanceof ThrottlingQuotaExceededError)
        ? open.map(() => ({ error: new ThrottlingQuotaExceededError(error.message) }))
        : error,
    );
    const outcomes = await unlessInterrupted(sending, lastResponseMs, options);
    if (outcomes === undefined || outcomes instanceof Error) {
      const subject = open.length === 1 ? 'this change' : `this change and ${open.length - 1} more`;
      plan.refuse(first, `${subject} may have been made: ${outcomes?.message ?? 'the broker has not responded'}`);
      break;
    }
    const throttled: Change[] = [];
    for (const [i, change] of open.entries()) {
      const error = outcomes[i]?.error;
      if (error === undefined) made.push(change);
      else if (error instanceof ThrottlingQuotaExceededError) throttled.push(change);
      else plan.refuse(change, `${change.text}: ${error.message}`);
    }
    if (throttled.length === 0 || plan.mistakes.length > 0) break;
    if (throttled.length < open.length) progressAtMs = runtime.clock.monotonicMs();
    // A broker whose memory is full returns the same code, and time rarely helps it. Only the text differs.
    const reason = outcomes.find((outcome) => outcome?.error)?.error?.message ?? '';
    const isQuota = reason.includes(quotaName);
    const waitMs = isQuota ? Math.max(quotaWaitMs, timeoutMs) : timeoutMs;
    if (runtime.clock.monotonicMs() - progressAtMs > waitMs) {
      plan.refuse(first, `${first.text}: no progress for ${Math.round(waitMs / 1_000)} seconds: ${reason}`);
      break;
    }
    if (isQuota) options.onQuotaWait?.();
    open = throttled;
  }
  return made;
}

/** Resolves with undefined if `work` is still pending `graceMs` after the interruption. */
function unlessInterrupted<T>(
  work: Promise<T>,
  graceMs: number,
  { runtime, signal }: ApplyOptions,
): Promise<T | undefined> {
  const finished = new AbortController();
  return new Promise<T | undefined>((resolve, reject) => {
    const giveUp = (): void =>
      void sleep(runtime.timers, graceMs, finished.signal).then(() => resolve(undefined), reject);
    signal.addEventListener('abort', giveUp, { signal: finished.signal });
    work.then(resolve, reject);
  }).finally(() => finished.abort());
}

/**
 * Changes that can hinder the command come last: a quota can throttle it, an ACL can revoke its permissions, and its
 * own new password prevents further connections. All ACLs are in one request, which the broker authorizes once.
 */
function stepsOf(admin: Admin, plan: Plan): Step[] {
  type Send<T> = (requests: T[], options: { readonly validateOnly: boolean }) => ReturnType<Step['send']>;
  const steps = <T>(all: readonly Change<T>[], send: Send<T>, size = batchSize): Step[] =>
    Array.from(batchesOf(all, size), (changes) => ({
      changes,
      send: (open, validateOnly) =>
        send(
          open.map(({ request }) => request as T),
          { validateOnly },
        ),
    }));
  const once = { retryOnQuotaViolation: false };
  const setPasswords: Send<ScramCredentialAlteration> = async (requests, { validateOnly }) => {
    const outcomes = validateOnly ? [] : await admin.alterUserScramCredentials(requests).settled();
    return requests.map(({ user }) => outcomes.find((outcome) => outcome.user === user));
  };
  return [
    ...steps(plan.topics, (requests, options) => admin.createTopics(requests, { ...options, ...once }).settled()),
    ...steps(plan.settings, (requests, options) => admin.incrementalAlterConfigs(requests, options).settled()),
    ...steps(plan.partitions, (requests, options) =>
      admin.createPartitions(requests, { ...options, ...once }).settled(),
    ),
    ...steps(plan.users, setPasswords),
    ...steps(plan.quotas, (requests, options) => admin.alterClientQuotas(requests, options).settled()),
    ...steps(
      plan.acls,
      async (acls, { validateOnly }) => (validateOnly ? [] : admin.createAcls(acls).settled()),
      Infinity,
    ),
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
  const [outcome] = await admin.alterUserScramCredentials([{ user: '', mechanism: 'SCRAM-SHA-512' }]).settled();
  if (outcome?.error instanceof AuthorizationError) plan.refuse(first, `${first.text}: ${outcome.error.message}`);
}
