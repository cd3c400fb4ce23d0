import { inspect } from 'node:util';
import type { Runtime, Timer } from '@naru/runtime';
import { ElectionNotNeededError, type KafkaError, TopicExistsError } from '../errors.ts';
import type { ClientLogger } from '../logger.ts';
import type { MayFail } from './outcomes.ts';

/** An application that checks outcomes does so within this time. */
const checkedWithinMs = 1_000;

interface Unchecked {
  readonly call: string;
  readonly failures: readonly string[];
  readonly timer: Timer;
}

/**
 * Logs the errors of outcomes whose `error` the application never reads. A call for several resources resolves even if
 * it failed for all of them, so an application that ignores the outcomes would continue as if the call had succeeded.
 */
export class UncheckedFailures {
  readonly #runtime: Pick<Runtime, 'timers'>;
  readonly #logger: ClientLogger;
  readonly #unchecked = new Set<Unchecked>();

  constructor(runtime: Pick<Runtime, 'timers'>, logger: ClientLogger) {
    this.#runtime = runtime;
    this.#logger = logger;
  }

  /** Returns the outcomes. Reading one `error` counts as having checked all of them. */
  watch<Outcome extends MayFail>(call: string, outcomes: Outcome[]): Outcome[] {
    const failed = outcomes.filter(({ error }) => error !== undefined && !isAlreadyDone(error));
    if (failed.length === 0) return outcomes;
    const failures = failed.map((outcome) => `${subjectOf(outcome)}: ${outcome.error?.message}`);
    const timer = this.#runtime.timers.after(checkedWithinMs, () => this.#log(unchecked));
    const unchecked: Unchecked = { call, failures, timer };
    this.#unchecked.add(unchecked);
    const originals = failed.map((outcome) => ({ ...outcome }));
    const markChecked = (): void => {
      timer.cancel();
      this.#unchecked.delete(unchecked);
      for (const [i, outcome] of failed.entries()) {
        Object.defineProperty(outcome, 'error', { value: originals[i]?.error, enumerable: true, writable: true });
      }
    };
    for (const [i, outcome] of failed.entries()) {
      const read = (): KafkaError | undefined => {
        markChecked();
        return originals[i]?.error;
      };
      Object.defineProperty(outcome, 'error', { get: read, enumerable: true, configurable: true });
      // A printed outcome looks like a plain object, and printing counts as checking.
      const print = (): object => {
        markChecked();
        return originals[i] as object;
      };
      Object.defineProperty(outcome, inspect.custom, { value: print, enumerable: false });
    }
    return outcomes;
  }

  /** Logs the remaining unchecked errors immediately. */
  close(): void {
    for (const unchecked of [...this.#unchecked]) this.#log(unchecked);
  }

  #log(unchecked: Unchecked): void {
    unchecked.timer.cancel();
    if (!this.#unchecked.delete(unchecked)) return;
    const { call, failures } = unchecked;
    const hint = `the outcome was not checked; 'await admin.${call}(…).orThrow()' throws it`;
    this.#logger.error(
      {},
      `${call} failed for ${failures.slice(0, 3).join('; ')}${failures.length > 3 ? '; …' : ''} (${hint})`,
    );
  }
}

/** Whether the requested state already exists. Many applications create their topics at every start. */
function isAlreadyDone(error: KafkaError): boolean {
  return error instanceof TopicExistsError || error instanceof ElectionNotNeededError;
}

function subjectOf(outcome: object): string {
  const { acl, filter, entity, user, ...rest } = outcome as Record<string, unknown>;
  if (acl !== undefined || filter !== undefined) return `the ACL ${JSON.stringify(acl ?? filter)}`;
  if (entity !== undefined) return `the quotas of ${JSON.stringify(entity)}`;
  if (user !== undefined) return `the user ${user}`;
  const { name, groupId, resource, topic, partition, memberId, groupInstanceId } = rest;
  if (topic !== undefined) return partition === undefined ? String(topic) : `${topic}-${partition}`;
  const { name: resourceName } = Object(resource) as { readonly name?: unknown };
  return String(name ?? groupId ?? resourceName ?? (groupInstanceId || memberId));
}
