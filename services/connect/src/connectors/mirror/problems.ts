import { AuthenticationError, KafkaError, UnknownTopicOrPartitionError } from '@naru/client';
import type { TaskContext } from '../../api/connector.ts';
import type { RepairStep } from '../../api/warnings.ts';

/** A lasting state of a topic, a partition or a group. The problems of one kind share a warning. */
export interface Problem {
  readonly kind: string;
  /** The same for all problems of the kind. */
  readonly headline: string;
  readonly place: string;
  /** A problem without steps does not need an operator. */
  readonly steps: readonly RepairStep[];
}

const namedMax = 10;

/** Keeps the warnings of a task equal to its problems. */
export class ProblemWarnings {
  readonly #context: TaskContext<unknown>;
  /** The text of each warning that this task is responsible for. */
  #shown: Map<string, string> | undefined;

  constructor(context: TaskContext<unknown>) {
    this.#context = context;
  }

  async show(problems: readonly Problem[]): Promise<void> {
    const { warnings, task } = this.#context;
    const before = this.#shown ?? (await this.#stored());
    const shown = new Map<string, string>();
    for (const kind of new Set(problems.map((problem) => problem.kind))) {
      const all = problems.filter((problem) => problem.kind === kind).sort((a, b) => (a.place < b.place ? -1 : 1));
      const named = all.slice(0, namedMax);
      const rest = all.length > namedMax ? `; and ${all.length - namedMax} more` : '';
      const warning = {
        id: `mirror:${kind}:${task}`,
        message: `${named[0]?.headline}: ${named.map(({ place }) => place).join('; ')}${rest}`,
        steps: [...new Map(named.flatMap(({ steps }) => steps).map((step) => [step.text, step])).values()],
      };
      shown.set(warning.id, JSON.stringify(warning));
      if (before.get(warning.id) !== shown.get(warning.id)) await warnings?.raise(warning);
    }
    for (const id of before.keys()) if (!shown.has(id)) await warnings?.clear(id);
    this.#shown = shown;
  }

  /** The warnings of tasks that no longer exist pass to the remaining ones. */
  async #stored(): Promise<Map<string, string>> {
    const { warnings, task, taskCount } = this.#context;
    const ids = ((await warnings?.list()) ?? []).map(({ id }) => id);
    const own = ids.filter((id) => Number(/^mirror:.*:(\d+)$/.exec(id)?.[1]) % taskCount === task);
    return new Map(own.map((id) => [id, '']));
  }
}

export function manual(text: string): RepairStep {
  return { kind: 'manual', text };
}

/** Whether an error may concern only one topic or group. Outages restart the task instead. */
export function isLocal(error: unknown): error is KafkaError {
  if (error instanceof UnknownTopicOrPartitionError) return true;
  return error instanceof KafkaError && !error.retriable && !error.fatal && !(error instanceof AuthenticationError);
}

/** Runs a repeatable action for all items at once. If it fails, halving the items finds those that are the cause. */
export async function withoutFailing<Item, Result>(
  items: readonly Item[],
  action: (items: readonly Item[]) => Promise<Iterable<Result>>,
  onFailure: (item: Item, error: KafkaError) => void,
): Promise<Result[]> {
  try {
    return items.length === 0 ? [] : [...(await action(items))];
  } catch (error) {
    if (!isLocal(error)) throw error;
    if (items.length === 1) {
      onFailure(items[0] as Item, error);
      return [];
    }
    const half = items.length >> 1;
    const first = await withoutFailing(items.slice(0, half), action, onFailure);
    return first.concat(await withoutFailing(items.slice(half), action, onFailure));
  }
}

/** A topic or a group for which a call has failed. */
export function failureOf(kind: string, headline: string, subject: string, error: KafkaError): Problem {
  const advice = 'correct the cause, such as a missing permission, or exclude the topic or the group from the mirror';
  return { kind, headline, place: `${subject} (${error.name}: ${error.message})`, steps: [manual(advice)] };
}
