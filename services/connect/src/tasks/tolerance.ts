import { inspect } from 'node:util';
import { backoffMs } from '@naru/runtime';
import type { Awaitable } from '../api/connector.ts';
import type { ConnectRecord, TopicOffset } from '../api/record.ts';
import { hidesData } from '../plugins/plan.ts';
import { messageOf } from '../plugins/secrets.ts';
import { interrupted } from './control.ts';
import { isPromise, StageFailure } from './pipeline.ts';
import { counter, firstRetryMs, isRetriable, RecordFailure, type TaskScope } from './task.ts';

/** What the log says about a failed record: its position for a sink, and the record itself for a source. */
type Subject = TopicOffset | Pick<ConnectRecord, 'topic' | 'key' | 'value'> | undefined;

/** Applies the settings `errors.*` to single records. */
export class Tolerance {
  readonly #scope: TaskScope;
  readonly #wait: (delayMs: number) => Promise<void>;
  #skipped = 0;

  /** `wait` passes the time before a retry, and throws `interrupted` to end the retries. */
  constructor(scope: TaskScope, wait: (delayMs: number) => Promise<void>) {
    this.#scope = scope;
    this.#wait = wait;
  }

  /** Runs a step of the pipeline with retries, and returns its failure instead of throwing it. */
  attempt<Input, Output>(step: (input: Input) => Awaitable<Output>, input: Input): Awaitable<Output | StageFailure> {
    try {
      const result = step(input);
      return isPromise(result) ? this.#settle(result as Promise<Output>, step, input) : result;
    } catch (error) {
      if (error instanceof StageFailure && !isRetriable(error.error)) return error;
      return this.#settle(Promise.reject(error), step, input);
    }
  }

  /** Counts and logs a failed record if it may be skipped. Throws otherwise. */
  skip({ at, error }: StageFailure, subject: Subject): void {
    const { plan, log, lifetime } = this.#scope;
    const { errors } = plan;
    // The shutdown may have caused the failure, so the record is read again. It cannot cause a broker's refusal.
    if (lifetime.onFailure(true) === 'release' && at.stage !== 'KAFKA_PRODUCE') throw interrupted;
    // A converter that its registry refuses, or a misconfigured transform, would otherwise skip every valid record.
    const isOfPipeline = at.stage.endsWith('CONVERTER') || at.stage === 'TRANSFORMATION';
    if (isOfPipeline && error instanceof Error && error.name === 'ConnectError') throw error;
    // Neither is an outage the fault of the record at which `errors.retry.timeout` has elapsed.
    if (!at.stage.startsWith('TASK') && isRetriable(error)) throw error;
    this.#scope.count(counter.errors);
    const position = subject !== undefined && 'offset' in subject ? subject : undefined;
    // The record of a source is the one before the transforms.
    const isSecret = plan.transforms.some(({ name }) => hidesData(name));
    if (errors['errors.tolerance'] === 'none') {
      // Skipping would make a copy wrong that a repair makes right.
      const hasRepair = messageOf(error).includes('`naru repair ');
      const fix = hasRepair ? '' : '; correct the cause, or set errors.tolerance=all to skip such records';
      const failed = `${nameOf(subject, isSecret)} failed in ${at.stage} (${at.plugin})`;
      throw new RecordFailure(`${failed}: ${messageOf(error)}${fix}`, { cause: error });
    }
    this.#scope.count(counter.skipped);
    this.#skipped++;
    const where = { stage: at.stage, topic: subject?.topic, partition: position?.partition, offset: position?.offset };
    if (errors['errors.log.enable']) {
      const isShown = errors['errors.log.include.messages'] && !isSecret && subject !== undefined && 'value' in subject;
      const content = isShown ? { key: inspect(subject.key), value: inspect(subject.value) } : {};
      log.error({ ...where, ...content, err: error }, 'skipped a record');
    } else if (Number.isInteger(Math.log10(this.#skipped))) {
      log.warn(
        { ...where, skipped: this.#skipped },
        'records are being skipped; errors.log.enable=true logs each error',
      );
    }
  }

  /** Reports a transient failure, and waits before the given attempt is followed by the next. */
  async backOff(error: unknown, attempt: number, limitMs = Number.POSITIVE_INFINITY): Promise<void> {
    const { plan, host, log, secrets } = this.#scope;
    this.#scope.count(counter.retries);
    // An outage of an hour should fill neither the log nor the status topic.
    if (Number.isInteger(Math.log2(attempt + 1))) {
      log.warn({ err: error, attempts: attempt + 1 }, 'retrying after a transient failure');
      host.onRetry(secrets.error(error).stack as string);
    }
    await this.#wait(Math.min(backoffMs(attempt, firstRetryMs, plan.errors['errors.retry.delay.max.ms']), limitMs));
  }

  async #settle<Input, Output>(
    first: Promise<Output>,
    step: (input: Input) => Awaitable<Output>,
    input: Input,
  ): Promise<Output | StageFailure> {
    const { clock } = this.#scope.environment.runtime;
    const timeoutMs = this.#scope.plan.errors['errors.retry.timeout'];
    const deadlineMs = timeoutMs < 0 ? Number.POSITIVE_INFINITY : clock.monotonicMs() + timeoutMs;
    for (let attempt = 0; ; attempt++) {
      let result: Output | StageFailure;
      try {
        result = await (attempt === 0 ? first : step(input));
      } catch (error) {
        if (!(error instanceof StageFailure)) throw error;
        result = error;
      }
      const leftMs = deadlineMs - clock.monotonicMs();
      if (!(result instanceof StageFailure && isRetriable(result.error) && leftMs > 0)) {
        if (attempt > 0) this.#scope.host.onEvent('delivered');
        return result;
      }
      await this.backOff(result.error, attempt, leftMs);
    }
  }
}

function nameOf(subject: Subject, isSecret: boolean): string {
  if (subject === undefined) return 'a record';
  if ('offset' in subject) return `the record at offset ${subject.offset} of ${subject.topic}-${subject.partition}`;
  if (subject.key === null || isSecret) return `a record for ${subject.topic}`;
  const key = inspect(subject.key, { breakLength: Number.POSITIVE_INFINITY }).slice(0, 200);
  return `the record with the key ${key} for ${subject.topic}`;
}
