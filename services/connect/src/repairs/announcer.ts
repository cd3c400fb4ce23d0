import { type Admin, TopicAuthorizationError } from '@naru/client';
import type { ConversionLoss } from '../api/converter.ts';
import { ConnectError } from '../api/errors.ts';
import {
  type Repair,
  type RepairCause,
  type RepairRequest,
  repairCommand,
  type SourceRepairs,
} from '../api/repairs.ts';
import type { RepairStep, Warning } from '../api/warnings.ts';
import type { SourcePlan } from '../plugins/plan.ts';
import { isTopicName } from '../plugins/topic-settings.ts';
import type { TaskScope } from '../tasks/task.ts';
import { ensureTopic, partitionCount, withTopicIds } from '../tasks/topics.ts';
import { type StoredRequest, topicResource } from './notes.ts';
import { RepairLog } from './repair-log.ts';
import { topicRouter } from './routes.ts';

/** The worker's part in the repairs of a source task. */
export class Announcer implements SourceRepairs {
  readonly requests: readonly StoredRequest[];
  readonly isExactlyOnce: boolean;
  readonly routeOf: SourceRepairs['routeOf'];
  /** Settles when the warnings about earlier records are stored. Their offsets wait, or a crash could hide a loss. */
  noted: Promise<unknown> = Promise.resolve();
  readonly #scope: TaskScope<SourcePlan>;
  readonly #commit: () => Promise<void>;
  readonly #log: RepairLog;
  readonly #admin: Admin;
  /** The topics that have a warning about changed values. */
  readonly #changed = new Set<string>();

  /** `commit` resolves when all yielded records are acknowledged and their offsets are stored. */
  constructor(scope: TaskScope<SourcePlan>, requests: readonly StoredRequest[], commit: () => Promise<void>) {
    this.requests = requests;
    this.isExactlyOnce = scope.environment.settings['exactly.once.source.support'] === 'enabled';
    this.routeOf = topicRouter(scope.plan.transforms);
    this.#scope = scope;
    this.#commit = commit;
    this.#log = new RepairLog(scope);
    this.#admin = scope.client.admin(scope.plan.clients.admin);
  }

  async accept(requests: readonly RepairRequest[]): Promise<void> {
    await this.#commit();
    if (requests.length > 0) await this.#scope.host.deleteRequests(requests as StoredRequest[]);
  }

  async hasRecords(topic: string): Promise<boolean> {
    try {
      return isTopicName(topic) && (await this.#endOffsets(topic)).some((offset) => offset > 0);
    } catch (error) {
      if (error instanceof TopicAuthorizationError) return false;
      throw error;
    }
  }

  async begin(
    ownTopic: string,
    tables: readonly string[],
    isPartial = false,
    cause?: RepairCause,
  ): Promise<Repair | undefined> {
    const { warnings } = this.#scope.context;
    const topic = this.routeOf(ownTopic);
    // Without this, a restart could repeat older records after the start, although they have another key or schema.
    await this.#commit();
    this.#changed.delete(topic ?? ownTopic);
    for (const kind of ['changed', 'late', 'moved', 'skipped']) await warnings?.clear(`${kind}:${topic ?? ownTopic}`);
    const isWhole = topic !== undefined && !isPartial;
    const repair = isWhole ? await this.#announceStart(topic, tables, cause) : undefined;
    const id = `unannounced:${topic ?? ownTopic}`;
    // The events of an outbox make no copies.
    const isOutbox = this.#scope.plan.transforms.some(({ name }) => name.endsWith('EventRouter'));
    if (repair) await warnings?.clear(id);
    else if (cause === undefined) await warnings?.raise(this.#unannounced(id, tables, isWhole));
    else if (cause === 'rows' && !isOutbox) await this.#stopUnlessDismissed(this.#unannounced(id, tables, isWhole));
    return repair;
  }

  /** No sink would learn that rows have vanished. */
  async #stopUnlessDismissed(warning: Warning): Promise<void> {
    const { context, host, spec } = this.#scope;
    await context.warnings?.raise(warning);
    if ((await host.readNotes()).warnings.some(({ id, isDismissed }) => id === warning.id && isDismissed)) return;
    const dismissal = repairCommand(spec.connector, ['--dismiss', warning.id]);
    throw new ConnectError(
      `${warning.message}. ${warning.steps?.[0]?.text} To accept this for later repairs too, run \`${dismissal}\``,
    );
  }

  otherOwners(resource: string, isTaken: boolean): Promise<string[]> {
    return this.#scope.host.otherOwners(resource, isTaken);
  }

  async end(repair: Repair): Promise<void> {
    await this.#commit();
    await this.#log.announce({ ...repair, end: await this.#endOffsets(repair.topic) });
  }

  noteSkipped(ownTopic: string): void {
    const topic = this.routeOf(ownTopic) ?? ownTopic;
    const warning: Warning = {
      id: `skipped:${topic}`,
      message: `copies of ${topic} lack rows or changes that errors.tolerance has skipped`,
      steps: [{ kind: 'manual', text: "Correct the cause, which the worker's log names." }],
      repair: [topic],
    };
    this.#raise(warning);
  }

  noteChanged({ topic, problem, setting }: ConversionLoss): void {
    if (this.#changed.has(topic)) return;
    this.#changed.add(topic);
    const step: RepairStep = setting
      ? { kind: 'setting', text: setting }
      : { kind: 'manual', text: 'Correct the cause, or dismiss this warning to accept the change.' };
    const message = `copies of ${topic} differ, because ${problem}`;
    const warning = { id: `changed:${topic}`, message, steps: [step], repair: [topic] };
    this.#raise(warning);
  }

  /** A row that moves to an added partition can overtake its own earlier events. */
  async notePartitions(topic: string, count: number): Promise<void> {
    const { host, log } = this.#scope;
    const message = `copies of ${topic} may have outdated rows, because keys have moved among its now ${count} partitions`;
    const id = `moved:${topic}`;
    if (await host.setPartitions(topic, count, { id, message, repair: [topic] })) log.warn({ warning: id }, message);
  }

  async noteLate(ownTopic: string): Promise<void> {
    const topic = this.routeOf(ownTopic) ?? ownTopic;
    const cause = 'a suspended worker may have written older events after those of its successor';
    const message = `copies of ${topic} may have outdated rows, because ${cause}; exactly-once delivery prevents this`;
    await this.#scope.context.warnings?.raise({ id: `late:${topic}`, message, repair: [topic] });
  }

  #raise(warning: Warning): void {
    const { context, control } = this.#scope;
    const stored = context.warnings?.raise(warning);
    stored?.catch((error) => control.fail(error));
    this.noted = this.noted.then(() => stored);
    this.noted.catch(() => {});
  }

  /** Returns undefined if the worker lacks the permission. */
  async #announceStart(topic: string, tables: readonly string[], cause?: RepairCause): Promise<Repair | undefined> {
    const { environment, plan, context } = this.#scope;
    if (environment.settings['topic.creation.enable']) await ensureTopic(this.#admin, plan.newTopic(topic));
    const start = await this.#endOffsets(topic);
    const [described] = start.length === 0 ? [] : await withTopicIds(this.#admin, [{ topic, partition: 0 }]);
    // The time keeps the ids growing even if the earlier announcements have been deleted.
    const last = (await this.#log.latest()).get(topic);
    const id = Math.max(Math.floor(context.clock.wallMs()), (last?.id ?? 0) + 1);
    // Only an operator can know that the rows of another connector are obsolete.
    const others = await this.otherOwners(topicResource(topic), cause === undefined);
    const repair: Repair = {
      ...{ topic, topicId: described?.topicId, id, connector: context.connector, tables, start },
      ...(cause !== undefined && { isAutomatic: true }),
      ...(cause !== undefined && others.length > 0 && { isShared: true }),
      ...(cause === 'values' && { removalId: last?.removalId ?? last?.id ?? 0 }),
    };
    try {
      await this.#log.announce(repair);
      return repair;
    } catch (error) {
      if (error instanceof TopicAuthorizationError) return undefined;
      throw error;
    }
  }

  #unannounced(id: string, tables: readonly string[], isForbidden: boolean): Warning {
    const problem = `copies of ${tables.join(', ')} receive all rows again, but keep their stale rows`;
    if (isForbidden) {
      const text = `Allow the worker's user to create, read and write the topic ${this.#log.topic}.`;
      const message = `${problem}, because the worker may not announce the repair`;
      return { id, message, steps: [{ kind: 'manual', text }], repair: tables };
    }
    return {
      id,
      message: `${problem}, because the transforms may mix them with the rows of other tables`,
      steps: [
        { kind: 'manual', text: 'Delete the rows that naru verify finds only in a copy.' },
        { kind: 'command', text: repairCommand(this.#scope.spec.connector, ['--dismiss', id]) },
      ],
    };
  }

  async #endOffsets(topic: string): Promise<number[]> {
    const length = (await partitionCount(this.#admin, topic)) ?? 0;
    const queries = Array.from({ length }, (_, partition) => ({ topic, partition, spec: 'latest' as const }));
    const ends = length === 0 ? [] : await this.#admin.listOffsets(queries, { isolationLevel: 'read_uncommitted' });
    return ends.toSorted((a, b) => a.partition - b.partition).map(({ offset }) => Number(offset));
  }
}
