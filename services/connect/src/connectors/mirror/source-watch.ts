import { KafkaError } from '@naru/client';
import type { Copy, MirrorContext } from './copies.ts';
import { existingTopics, type Flow, offsetsAt } from './flow.ts';
import { manual, type Problem, withoutFailing } from './problems.ts';
import { trim } from './trimming.ts';

/**
 * Asks the leaders of the source for their first offsets, beside the copying. A consumer retries a leader without end,
 * so a partition that cannot be reached would look like one without new records.
 */
export class SourceWatch {
  /** The partitions whose leader has not responded in the last round. */
  unreachable: Problem[] = [];
  untrimmed: Problem[] = [];
  readonly #flow: Flow;
  readonly #context: MirrorContext;
  readonly #all: ReadonlyMap<string, Copy>;

  constructor(flow: Flow, context: MirrorContext, all: ReadonlyMap<string, Copy>) {
    this.#flow = flow;
    this.#context = context;
    this.#all = all;
  }

  /** Repeats the rounds until the task ends. */
  start(): void {
    const { clock, config, log, signal } = this.#context;
    clock.after(config['refresh.topics.interval.seconds'] * 1_000, async () => {
      await this.#round().catch((err) => signal.aborted || log.warn({ err }, 'cannot trim the copies'));
      this.start();
    });
  }

  async #round(): Promise<void> {
    const copies = [...this.#all.values()].filter(({ isRead }) => isRead);
    const unreachable: Problem[] = [];
    const untrimmed: Problem[] = [];
    const ask = async <T>(some: readonly Copy[], request: Promise<T>): Promise<T | undefined> => {
      try {
        return await request;
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error;
        if (error.retriable) unreachable.push(...some.map(unreachableProblem));
        return undefined;
      }
    };
    const { source } = this.#flow;
    const topics = await ask(copies, existingTopics(source, [...new Set(copies.map(({ from }) => from.topic))]));
    const leaderOf = ({ from }: Copy): unknown => topics?.get(from.topic)?.partitions[from.partition]?.leader;
    const listed = copies.filter(({ from }) => topics?.has(from.topic));
    const groups = [...new Set(listed.map(leaderOf))].map((id) => listed.filter((copy) => leaderOf(copy) === id));
    const partitionsOf = (some: readonly Copy[]) => some.map(({ from }) => from);
    const starts = await Promise.all(
      groups.map((some) => ask(some, offsetsAt(source, partitionsOf(some), 'earliest'))),
    );
    this.unreachable = unreachable;
    for (const [index, startOf] of starts.entries()) {
      if (startOf === undefined) continue;
      const trimCurrent = async (some: readonly Copy[]): Promise<Problem[]> => {
        // The offset map is void if either topic has been created again.
        const pairs = await this.#flow.pairs([...new Set(some.map(({ from }) => topics!.get(from.topic)!))]);
        const current = some.filter(({ pair }) => pairs.get(pair.source)?.topicIds === pair.topicIds);
        return trim(this.#flow, this.#context, current, startOf);
      };
      // A topic that cannot be described is reported by the refresh.
      untrimmed.push(...(await withoutFailing(groups[index]!, trimCurrent, () => {})));
    }
    this.untrimmed = untrimmed;
  }
}

function unreachableProblem({ from }: Copy): Problem {
  return {
    kind: 'unreachable',
    headline: 'the leaders of partitions in the source do not respond, so their new records are not copied',
    place: `${from.topic}-${from.partition}`,
    steps: [manual('check the brokers of the source, and the network between them and the worker')],
  };
}
