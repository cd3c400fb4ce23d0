import type { CoordinatorSession, WriteOperation } from '@naru/coordinator-client';
import type { Clock } from '@naru/runtime';
import { isCoordinatorError } from '../metadata/coordinator-errors.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { ChangeGroup } from './core/change-group.ts';
import { type Refusal, refuse } from './core/refusal.ts';
import { FencedControllerError, type PlanWriter } from './plan-writer.ts';

/** The maximum number of attempts to write a change. An attempt fails if the cluster changes concurrently. */
export const attemptsMax = 10;
/** The controller yields to the event loop after decisions of this duration, because one can examine all topics. */
const decisionsMsPerTurn = 10;
/** Bounds a group of changes that write nothing. */
const changesPerGroupMax = 250;

export interface Done {
  readonly ok: true;
}

/** A planned change to the coordinators' tree. The multis are written sequentially. */
export interface TreeChange extends Done {
  readonly multis: readonly (readonly WriteOperation[])[];
}

export interface QueuedChange<Change extends TreeChange = TreeChange> {
  /** May be called several times. `isRepeat` indicates that an earlier decision may have been written. */
  decide(image: MetadataImage, isRepeat: boolean): Change | Refusal;
  /** Called when the metadata includes the change. No other change is written until it has resolved. */
  finish(result: Change | Refusal): void | Promise<void>;
  fail(error: unknown): void;
  readonly rejections?: number;
  readonly isRepeat?: boolean;
}

interface Decided {
  readonly queued: QueuedChange;
  readonly result: TreeChange | Refusal;
}

interface RejectedMulti {
  readonly error: { readonly code: string; readonly message: string };
  readonly isRepeat: boolean;
  readonly path: string;
}

export interface ChangeWriterOptions {
  readonly session: CoordinatorSession;
  readonly publisher: MetadataPublisher;
  readonly clock: Clock;
}

/** Decides queued changes, and writes as many as possible in one multi. */
export class ChangeWriter {
  readonly #options: ChangeWriterOptions;
  readonly #writer: PlanWriter;
  #decisionsMs = 0;

  constructor(options: ChangeWriterOptions, writer: PlanWriter) {
    this.#options = options;
    this.#writer = writer;
  }

  get hasUsedTurn(): boolean {
    return this.#decisionsMs > decisionsMsPerTurn;
  }

  beginTurn(): void {
    this.#decisionsMs = 0;
  }

  /**
   * Writes changes from the front of the queue. If the cluster has changed in the meantime, they return there, and
   * each is then written alone, so that a conflict costs no other change its attempts. Throws `FencedControllerError`.
   */
  async writeFrom(queue: QueuedChange[]): Promise<void> {
    const group = new ChangeGroup(this.#options.publisher.image);
    const decided = this.#decide(queue, group);
    try {
      const rejected = await this.#write(group.multis);
      if (rejected === undefined) for (const { queued, result } of decided) await queued.finish(result);
      else {
        const refusal = decided.length === 1 ? refusalAfter(rejected, (decided[0] as Decided).queued) : undefined;
        if (refusal !== undefined) return await decided[0]?.queued.finish(refusal);
        await this.#catchUp(rejected.path);
        queue.unshift(...decided.map((one) => afterRejection(one, rejected)));
      }
    } catch (error) {
      for (const { queued } of decided) queued.fail(error);
      if (error instanceof FencedControllerError) throw error;
    }
  }

  #decide(queue: QueuedChange[], group: ChangeGroup): Decided[] {
    const { clock } = this.#options;
    const decided: Decided[] = [];
    let taken = 0;
    for (const queued of queue) {
      const startedMs = clock.monotonicMs();
      try {
        const result = queued.decide(group.image, queued.isRepeat ?? false);
        if (result.ok && !group.add(result.multis)) break;
        decided.push({ queued, result });
      } catch (error) {
        queued.fail(error);
      } finally {
        this.#decisionsMs += clock.monotonicMs() - startedMs;
      }
      if (++taken === changesPerGroupMax || !group.isOpen || queued.rejections || this.hasUsedTurn) break;
    }
    queue.splice(0, taken);
    return decided;
  }

  async #write(multis: TreeChange['multis']): Promise<RejectedMulti | undefined> {
    let zxid = 0;
    for (const operations of multis) {
      const result = await this.#writer.writeMulti(operations);
      if (!result.ok) return { ...result, path: operations[result.error.failedIndex]?.path ?? '/' };
      zxid = result.zxid;
    }
    await this.#options.publisher.waitFor(zxid);
    return undefined;
  }

  /** Waits until the metadata includes the current state of the znode on which a write failed. */
  async #catchUp(path: string): Promise<void> {
    try {
      const stat = await this.#options.session.exists(path);
      await this.#options.publisher.waitFor(Math.max(stat?.mzxid ?? 0, stat?.pzxid ?? 0));
    } catch (error) {
      if (!isCoordinatorError(error)) throw error;
      throw new FencedControllerError('the session has expired', { cause: error });
    }
  }
}

/** Undefined if the change has another attempt. */
function refusalAfter({ error }: RejectedMulti, { rejections = 0 }: QueuedChange): Refusal | undefined {
  if (error.code === 'limit-exceeded') return refuse('POLICY_VIOLATION', error.message);
  if (rejections + 1 < attemptsMax) return undefined;
  return refuse('UNKNOWN_SERVER_ERROR', `the cluster changed ${attemptsMax} times while the change was being written`);
}

function afterRejection({ queued, result }: Decided, rejected: RejectedMulti): QueuedChange {
  const mayBeWritten = rejected.isRepeat && result.ok && result.multis.length > 0;
  return { ...queued, rejections: (queued.rejections ?? 0) + 1, isRepeat: queued.isRepeat || mayBeWritten };
}
