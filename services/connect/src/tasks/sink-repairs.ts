import type { Consumer, TopicPartition } from '@naru/client';
import type { AssignedPartition } from '../api/connector.ts';
import { type Difference, type KeyedTask, UnacceptedError } from '../api/keyed-sink.ts';
import { type Repair, repairCommand } from '../api/repairs.ts';
import type { RepairStep, Warning } from '../api/warnings.ts';
import type { SinkPlan } from '../plugins/plan.ts';
import { RepairLog } from '../repairs/repair-log.ts';
import type { Outcome } from './sink-claims.ts';
import type { TaskScope } from './task.ts';

/** How a claimed partition relates to the latest repair of its topic. */
type Standing =
  /** It has applied or begun that repair, or needs none. */
  | 'following'
  /** Retention has deleted records of the repair. */
  | 'too-late'
  /** The target cannot remove stale rows, or cannot tell them from those of another source. */
  | 'unable';

function standingOf({ partition, grant, repairId }: Outcome, repair: Repair | undefined): Standing {
  if (!repair?.start[partition] || repairId >= repair.id) return 'following';
  if (grant?.repairId !== undefined && !repair.isShared) return 'too-late';
  return repairId >= (repair.removalId ?? repair.id) ? 'following' : 'unable';
}

/** The repairs that a sink task knows of, and its warnings and stops for copies. Each ends with the next repair. */
export class SinkRepairs {
  readonly #scope: TaskScope<SinkPlan>;
  readonly #consumer: Consumer;
  #log: RepairLog | undefined;
  #reading: Promise<void> | undefined;
  #announced: ReadonlyMap<string, Repair> = new Map();
  /** The repair of each topic under which the task writes. */
  readonly #ids = new Map<string, number>();
  /** The ids of the warnings that may be in the status. */
  readonly #raised = new Set<string>();
  /** The errors that last until the warnings with these ids end or are dismissed. */
  readonly #stops = new Map<string, { readonly topic: string; readonly trace: string }>();

  constructor(scope: TaskScope<SinkPlan>, consumer: Consumer) {
    this.#scope = scope;
    this.#consumer = consumer;
  }

  /** Never fails. A sink that learns of a repair late returns to its start. */
  refresh(): Promise<void> {
    const { log, lifetime } = this.#scope;
    this.#log ??= new RepairLog(this.#scope);
    this.#reading ??= this.#log
      .latest()
      .then((repairs) => {
        this.#announced = repairs;
      })
      .catch((err) => void (lifetime.isClosing || log.warn({ err }, 'the announced repairs could not be read')))
      .finally(() => {
        this.#reading = undefined;
      });
    return this.#reading;
  }

  get hasAny(): boolean {
    return this.#announced.size > 0;
  }

  of({ topic, topicId }: Pick<AssignedPartition, 'topic' | 'topicId'>): Repair | undefined {
    const repair = this.#announced.get(topic);
    return topicId && repair?.topicId && repair.topicId !== topicId ? undefined : repair;
  }

  /** A repair of which retention has deleted records would remove rows that still exist. */
  async isReadable({ topic, start }: Repair): Promise<boolean> {
    const firsts =
      start.length === 0
        ? []
        : await this.#consumer.beginningOffsets(start.map((_, partition) => ({ topic, partition })));
    return firsts.every(({ partition, offset }) => offset <= start[partition]!);
  }

  /** Says in the status whether claimed partitions take part in the repairs of their topics. */
  async onClaimed(
    outcomes: readonly Outcome[],
    repairs: readonly (Repair | undefined)[],
    task: KeyedTask,
  ): Promise<void> {
    for (const [i, outcome] of outcomes.entries()) {
      const { topic, grant, repairId } = outcome;
      const standing = standingOf(outcome, repairs[i]);
      this.#ids.set(topic, Math.max(repairId, repairs[i]?.id ?? 0));
      if (grant?.isRepairing) await this.notify(topic, 'repair', `the copy of ${topic} is being repaired`);
      if (standing === 'unable' && !(await this.#isAccepted(repairs[i]!)))
        await this.#stopForStaleRows(repairs[i]!, task);
      const message = `records of the repair of ${topic} were deleted before this sink read them`;
      if (standing === 'too-late') await this.stop(topic, { id: 'stale', message, repair: [topic] });
    }
    // Warnings end after the new ones are raised, so that the status is never empty in between.
    await this.#endOutdated();
    for (const { topic, grant } of outcomes) {
      if (grant === undefined || grant.repairId !== this.#ids.get(topic)) continue;
      await this.clear(topic, 'stale');
      if (!grant.isRepairing) await this.onRepaired(topic);
    }
  }

  async onRepaired(topic: string): Promise<void> {
    for (const id of ['repair', 'rows']) await this.clear(topic, id);
  }

  /** A repair of values adds no stale rows to those that an operator has accepted, so that warning stays. */
  async #isAccepted({ topic, id, removalId = id }: Repair): Promise<boolean> {
    return (await this.#scope.host.readNotes()).warnings.some((warning) => {
      const [, own, repairId] = /^copy:([^:]+):(\d+):stale$/.exec(warning.id) ?? [];
      return warning.isDismissed && own === topic && Number(repairId) >= removalId;
    });
  }

  async #stopForStaleRows({ topic, isShared }: Repair, { copyOf, stepsForRepairs: steps }: KeyedTask): Promise<void> {
    if (isShared) {
      const message = `the copy of ${topic} may keep stale rows, because several connectors write that topic`;
      const text = 'Give each connector its own topic, or delete the rows that naru verify finds only in the copy.';
      return void (await this.stop(topic, { id: 'stale', message, steps: [{ kind: 'manual', text }] }));
    }
    const text = steps
      ? 'Restart the tasks of this connector.'
      : `Stop this connector, delete ${copyOf?.(topic)}, reset the offsets, and resume the connector.`;
    const cause = steps ? ' without tables of its own' : '';
    const message = `${topic} was copied again, but this sink cannot remove its stale rows${cause}`;
    await this.stop(topic, { id: 'stale', message, steps: [...(steps ?? []), { kind: 'manual', text }] });
  }

  /** Raises a warning that stops the task. Returns false if an operator has dismissed it. */
  async stop(topic: string, warning: Warning, mayBeAccepted = true): Promise<boolean> {
    const { context, spec } = this.#scope;
    const id = this.#idOf(topic, warning.id);
    const dismissal = mayBeAccepted ? `; ${repairCommand(spec.connector, ['--dismiss', id])} accepts this` : '';
    const advice = this.advice({ topic }, warning.steps ?? [], warning.repair !== undefined);
    this.#raised.add(id);
    await context.warnings?.raise({ ...warning, id, message: warning.message + dismissal });
    this.#stops.set(id, { topic, trace: `${warning.message}; ${advice}${dismissal}` });
    await this.#endDismissed();
    return this.#stops.has(id);
  }

  async ask(topic: string, difference: Difference): Promise<void> {
    if (!(await this.stop(topic, { ...difference, repair: [topic] }))) return;
    await this.clear(topic, 'repair');
    throw new UnacceptedError(difference.message, difference.steps ?? []);
  }

  /** Returns the error that stops one of these topics. */
  async traceOf(partitions: readonly TopicPartition[]): Promise<string | undefined> {
    if (!this.#log?.isForbidden) for (const { topic } of this.#stops.values()) await this.clear(topic, 'access');
    await this.#endDismissed();
    return [...this.#stops.values()].find(({ topic }) => partitions.some((one) => one.topic === topic))?.trace;
  }

  async #endDismissed(): Promise<void> {
    if (this.#stops.size === 0) return;
    for (const { id, isDismissed } of (await this.#scope.host.readNotes()).warnings)
      if (isDismissed) this.#stops.delete(id);
  }

  /** Ends the warnings of earlier repairs, and of topics that the connector no longer reads. */
  async #endOutdated(): Promise<void> {
    const {
      context,
      plan: { subscription },
    } = this.#scope;
    for (const [id, { topic }] of this.#stops) if (!id.startsWith(this.#idOf(topic, ''))) this.#stops.delete(id);
    for (const { id, isDismissed } of (await this.#scope.host.readNotes()).warnings) {
      const [, topic, repairId] = /^copy:([^:]+):(\d+):/.exec(id) ?? [];
      if (topic === undefined) continue;
      const isRead = subscription instanceof RegExp ? subscription.test(topic) : subscription.includes(topic);
      const removalId = isDismissed && id.endsWith(':stale') && this.#announced.get(topic)?.removalId;
      if (isRead && Number(repairId) >= (removalId || (this.#ids.get(topic) ?? 0))) this.#raised.add(id);
      else {
        this.#raised.delete(id);
        await context.warnings?.clear(id);
      }
    }
  }

  async warn(topic: string, { id, message, steps = [] }: Difference): Promise<void> {
    this.#raised.add(this.#idOf(topic, id));
    await this.#scope.context.warnings?.raise({ id: this.#idOf(topic, id), message, steps, repair: [topic] });
  }

  async checkAccess(topic: string): Promise<void> {
    if (!this.#log?.isForbidden) return this.clear(topic, 'access');
    const text = `Allow the worker's user to read the topic ${this.#log.topic}.`;
    const message = `this sink would miss a repair of ${topic}`;
    await this.stop(topic, { id: 'access', message, steps: [{ kind: 'manual', text }] });
  }

  warnOfExpired(topic: string): Promise<void> {
    return this.warn(topic, { id: 'expired', message: `records of ${topic} were deleted before this sink read them` });
  }

  warnOfUnread(topic: string): Promise<void> {
    return this.warn(topic, {
      id: 'unread',
      message: `stale rows of ${topic} remain, because errors.tolerance has skipped records of its repair`,
      steps: [{ kind: 'manual', text: 'Correct the cause for which the records were skipped.' }],
    });
  }

  /** Whether any task has raised one of these two warnings in the current repair, even if it was dismissed. */
  async lacksRecords(topic: string): Promise<boolean> {
    const stored = new Set((await this.#scope.context.warnings?.list())?.map(({ id }) => id));
    const ids = [this.#idOf(topic, 'expired'), this.#idOf(topic, 'unread')];
    return ids.some((id) => stored.has(id) || this.#raised.has(id));
  }

  /** Raises a warning without the advice to repair the topic. */
  async notify(topic: string, id: string, message: string, steps?: readonly RepairStep[]): Promise<void> {
    this.#raised.add(this.#idOf(topic, id));
    await this.#scope.context.warnings?.raise({ id: this.#idOf(topic, id), message, steps });
  }

  async clear(topic: string, id: string): Promise<void> {
    this.#stops.delete(this.#idOf(topic, id));
    if (this.#raised.delete(this.#idOf(topic, id))) await this.#scope.context.warnings?.clear(this.#idOf(topic, id));
  }

  /** Returns the steps and the command of a repair as the end of an error's text. */
  advice({ topic }: Pick<TopicPartition, 'topic'>, steps: readonly RepairStep[], needsRepair = true): string {
    const command = { kind: 'command', text: repairCommand(this.#scope.spec.connector, [topic]) };
    const all = needsRepair ? [...steps, command] : steps;
    const texts = all.map(({ kind, text }) =>
      kind === 'manual' ? text : kind === 'setting' ? `\`set ${text}\`` : `run \`${text}\``,
    );
    return `to repair the copy, ${texts.join(', then ')}`;
  }

  #idOf(topic: string, id: string): string {
    return `copy:${topic}:${this.#ids.get(topic) ?? 0}:${id}`;
  }
}
