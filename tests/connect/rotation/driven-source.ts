import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { SourceConnector } from '../../../services/connect/src/api/connector.ts';
import type { SourceFields, SourceRecord } from '../../../services/connect/src/api/record.ts';
import type { Gap } from '../../../services/connect/src/api/warnings.ts';

/** Loads `FileStreamSource` from a checkout, by default from this one. */
export async function loadFileSource(root = join(import.meta.dirname, '../../..')): Promise<SourceConnector> {
  const file = join(root, 'services/connect/src/connectors/file/file-source.ts');
  return (await import(pathToFileURL(file).href)).FileStreamSource;
}

/** What outlasts a task. */
export interface Surroundings {
  /** The time of the task, which passes only when the task sleeps or the test says so. */
  elapsedMs: number;
  onItem(item: SourceRecord): void;
  onGap(gap: Gap): void;
}

/** A task of a source in this process, which runs only during calls of `advance`. */
export class DrivenSource {
  readonly #polls: AsyncIterator<unknown>;
  readonly #surroundings: Surroundings;
  #next: Promise<IteratorResult<unknown>> | undefined;
  #sleep: PromiseWithResolvers<void> | undefined;
  #onSleep = (): void => {};

  constructor(source: SourceConnector, settings: object, offset: SourceFields | undefined, around: Surroundings) {
    const defaults = Object.fromEntries(Object.entries(source.config).map(([key, one]) => [key, one.default]));
    const sleep = (delayMs: number): Promise<void> => {
      this.#sleep = Promise.withResolvers();
      this.#onSleep();
      return this.#sleep.promise.then(() => {
        around.elapsedMs += delayMs;
      });
    };
    const context = {
      config: { ...defaults, ...settings },
      offsets: { get: () => offset },
      errors: {
        report(error: unknown) {
          if (!('errors.tolerance' in settings)) throw error;
        },
      },
      warnings: { reportGap: (gap: Gap) => around.onGap(gap), clearGap() {} },
      clock: { wallMs: Date.now, monotonicMs: () => around.elapsedMs, sleep },
      log: { info() {}, warn() {} },
      requestCommit() {},
    };
    this.#surroundings = around;
    this.#polls = source.read(context as never)[Symbol.asyncIterator]();
  }

  /** Runs the task until it yields or sleeps. Returns whether it sleeps. */
  async advance(): Promise<boolean> {
    const asleep = new Promise<undefined>((resolve) => {
      this.#onSleep = () => resolve(undefined);
    });
    this.#sleep?.resolve();
    this.#sleep = undefined;
    this.#next ??= this.#polls.next();
    const result = await Promise.race([this.#next, asleep]);
    if (result === undefined) return true;
    this.#next = undefined;
    for (const item of [result.value].flat()) this.#surroundings.onItem(item as SourceRecord);
    return false;
  }

  /** Runs the task until it has read what it wants to read now. */
  async untilAsleep(): Promise<void> {
    for (let polls = 0; !(await this.advance()); polls++) if (polls > 10_000) throw new Error('the task never rests');
  }

  async stop(): Promise<void> {
    this.#sleep?.reject(new Error('stopped'));
    await this.#next?.catch(() => {});
    await this.#polls.return?.();
  }
}
