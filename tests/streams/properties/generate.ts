import { SeededRandom } from '@naru/runtime/simulated';
import { type Case, durationsOf, type Input, type JoinType, type Plan, sourcesOf, type Windows } from './plan.ts';

const letters = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789';
/** The manual's limits: the lag between joined tables, and the age of the windows in a changelog. */
const [latenessMaxMs, spanMaxMs] = [3_600_000, 86_400_000];

export function caseOf(seed: number): Case {
  const generator = new Generator(seed);
  const plan = generator.plan();
  return { plan, inputs: generator.inputs(plan), optimize: seed % 4 === 0 };
}

class Generator {
  readonly #random: SeededRandom;
  /** All durations are small multiples of this time. The larger units make stores delete segments. */
  readonly #unit: number;
  #topics = 0;

  constructor(seed: number) {
    this.#random = new SeededRandom(`streams-${seed}`);
    this.#unit = this.#pick(1, 1, 20_000, 600_000);
  }

  plan(): Plan {
    const windowed = (): Plan => this.#windowed(this.#windows(), this.#pick(0, 1, 2, 2, 3));
    const updates = (): Plan => ({ op: 'toStream', of: [this.#windowed(this.#windows(), this.#pick(0, 1))] });
    return this.#oneOf(
      windowed,
      windowed,
      windowed,
      windowed,
      () => ({ op: 'regroup', of: [windowed()] }),
      () => this.#table(3),
      () => ({ op: 'lookup', type: this.#pick('join', 'leftJoin'), of: [this.#source('stream'), this.#table(2)] }),
      () => this.#joinedStreams(this.#stream(), this.#stream()),
      () =>
        this.#oneOf(
          () => this.#joinedStreams(updates(), updates()),
          () => ({ op: 'aggregate', windows: this.#windows(), of: [updates()] }),
          () => ({ op: 'aggregate', windows: this.#windows(), of: [{ op: 'merge', of: [updates(), updates()] }] }),
        ),
    );
  }

  /** A timestamp is an earlier one or a multiple of the unit, moved by a sum of durations and by -1, 0 or 1. */
  inputs(plan: Plan): Input[] {
    const sources = [...sourcesOf(plan)];
    const durations = [[this.#unit], ...durationsOf(plan)];
    const lateness = Math.min(latenessMaxMs, this.#unit * this.#pick(0, 0, 1, 2, 20));
    const first = this.#pick(0, 59_990, 1_700_000_400_000);
    const times: number[] = [first];
    return Array.from(letters.slice(0, 4 + this.#random.nextInt(28)), (letter) => {
      const latest = Math.max(...times);
      const from = this.#pick(latest, latest - (latest % this.#unit), ...times.slice(-3));
      const distance = this.#pick(...durations).reduce((sum, one) => sum + one * this.#pick(0, 1), 0);
      const drawn = from + distance * this.#pick(-1, -1, 0, 0, 1, 1, 1, 1, 2, 5) + this.#pick(-1, 0, 0, 1);
      const time = Math.min(first + spanMaxMs, Math.max(0, latest - lateness, drawn));
      times.push(time);
      const [topic, kind] = this.#pick(...sources);
      const value = kind === 'table' && this.#chance(0.2) ? null : letter;
      const interruption = this.#chance(0.2) ? this.#pick('commit', 'file', 'changelog', 'compacted') : undefined;
      return { topic, key: this.#pick('a', 'a', 'a', 'b', 'c'), value, time, interruption };
    });
  }

  /** Some streams read the topic of an earlier one. */
  #source(op: 'stream' | 'table', mayRepeat = false): Plan {
    return { op, topic: `${op}${mayRepeat && this.#chance(0.3) ? '' : this.#topics++}`, of: [] };
  }

  #stream(): Plan {
    if (this.#chance(0.15)) return { op: 'rekey', of: [this.#source('stream')] };
    if (this.#chance(0.1)) return { op: 'merge', of: [this.#source('stream'), this.#source('stream')] };
    return this.#source('stream', true);
  }

  #joinedStreams(...of: Plan[]): Plan {
    const windows = { before: this.#duration(0), after: this.#duration(0), grace: this.#grace() };
    return { op: 'joinStreams', type: this.#joinType(), windows, of };
  }

  #table(depth: number): Plan {
    if (depth === 0 || this.#chance(0.2)) return this.#chance(0.5) ? this.#source('table') : this.#aggregate();
    const parent = (): Plan => this.#table(depth - 1);
    return this.#oneOf(
      () => this.#derived(parent),
      () => this.#derived(parent),
      () => ({ op: 'regroup', of: [parent()] }),
      () => ({ op: 'suppress', after: this.#duration(0), of: [parent()] }),
      () => ({ op: 'joinByForeignKey', type: this.#pick('join', 'leftJoin'), of: [parent(), parent()] }),
    );
  }

  #windowed(windows: Windows, depth: number): Plan {
    if (depth === 0) return this.#aggregate(this.#chance(0.3) ? { ...windows, grace: this.#grace() } : windows);
    const parent = (): Plan => this.#windowed(windows, this.#chance(0.7) ? depth - 1 : 0);
    if (this.#chance(0.65)) return this.#derived(parent);
    return { op: 'suppress', ...(this.#chance(0.15) && { after: this.#duration(0) }), of: [parent()] };
  }

  #derived(parent: () => Plan): Plan {
    const op = this.#pick('filter', 'mapValues', 'joinViews', 'joinTables', 'joinTables', 'joinTables');
    const isStored = this.#chance(0.3);
    if (op === 'filter' || op === 'mapValues') return { op, isStored, of: [parent()] };
    return { op, type: this.#joinType(), isStored, of: op === 'joinViews' ? [parent()] : [parent(), parent()] };
  }

  #aggregate(windows?: Windows): Plan {
    const of = this.#chance(0.15) ? [this.#stream(), this.#stream()] : [this.#stream()];
    const isFinal = windows !== undefined && of.length === 1 && this.#chance(0.3);
    return { op: 'aggregate', ...(windows && { windows }), isFinal, isUncached: this.#chance(0.15), of };
  }

  #windows(): Windows {
    const [size, grace] = [this.#duration(1), this.#grace()];
    return this.#pick<Windows>(
      { kind: 'time', size, advance: size, grace },
      { kind: 'time', size, advance: Math.min(size, this.#duration(1)), grace },
      { kind: 'sliding', difference: this.#duration(0), grace },
      { kind: 'session', gap: size, grace },
    );
  }

  #joinType(): JoinType {
    return this.#pick('join', 'join', 'leftJoin', 'outerJoin');
  }

  #duration(least: number): number {
    return this.#unit * (least + this.#random.nextInt(5));
  }

  #grace(): number {
    return this.#unit * this.#pick(0, 0, 1, 2, 7);
  }

  #oneOf(...choices: (() => Plan)[]): Plan {
    return this.#pick(...choices)();
  }

  #pick<const T>(...choices: T[]): T {
    return choices[this.#random.nextInt(choices.length)] as T;
  }

  #chance(probability: number): boolean {
    return this.#random.nextFloat() < probability;
  }
}
