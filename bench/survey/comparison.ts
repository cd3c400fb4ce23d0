// Times the same operations on three brokers of Naru, and then on three brokers of Kafka.
import { ifKafkaIsAvailable, type Settings, type System, startKafka, startNaru, untilQuiet } from '../systems.ts';
import { compilerSecondsOf } from '../usage.ts';
import type { Cost, SurveyOptions, Timing } from './timing.ts';

export interface Operation extends Omit<Timing, 'naru' | 'peer'> {
  /** Whether Kafka has the operation. */
  readonly hasPeer: boolean;
}

export interface Timer<Case extends Operation> extends AsyncDisposable {
  time(operation: Case, size: number, durationMs: number): Promise<Cost>;
}

export interface Comparison<Case extends Operation> {
  readonly operations: readonly Case[];
  readonly settings: Settings;
  /** Creates the state that the operations need. */
  readonly open: (system: System, isKafka: boolean) => Promise<Timer<Case>>;
  /** The duration of the measurement of one size. */
  readonly durationMs: number;
}

/** The rounds continue while one gains this share, or while Kafka's compilers work for this share of its time. */
const warmingShare = 0.2;
const roundsMax = 6;

export async function* compare<Case extends Operation>(
  comparison: Comparison<Case>,
  { isSelected, withKafka, scale }: SurveyOptions,
): AsyncIterable<Timing | Error> {
  const selected = comparison.operations.filter(({ operation }) => isSelected(operation));
  const on = async (isKafka: boolean): Promise<Map<Case, Cost[] | Error>> => {
    const results = new Map<Case, Cost[] | Error>();
    const own = selected.filter(({ hasPeer }) => hasPeer || !isKafka);
    if (own.length === 0) return results;
    await using system = await (isKafka ? startKafka : startNaru)({ settings: comparison.settings });
    await using timer = await comparison.open(system, isKafka);
    await untilQuiet(system);
    for (const one of own) {
      const failure = (cause: unknown): Error =>
        new Error(`${one.operation} on ${isKafka ? 'Kafka' : 'Naru'}`, { cause });
      results.set(one, await timeWarm(system, timer, one, comparison.durationMs * scale).catch(failure));
    }
    return results;
  };
  const ofNaru = await on(false);
  const ofKafka = withKafka ? await ifKafkaIsAvailable('Kafka', () => on(true)) : undefined;
  for (const [one, naru] of ofNaru) {
    const peer = ofKafka?.get(one);
    if (peer instanceof Error) yield peer;
    const { operation, input, sizes } = one;
    yield naru instanceof Error
      ? naru
      : { operation, input, sizes, naru, peer: peer instanceof Error ? undefined : peer };
  }
}

/** Each round times all sizes, and the best time of each counts, because background work can spoil a short round. */
async function timeWarm<Case extends Operation>(
  system: System,
  timer: Timer<Case>,
  one: Case,
  durationMs: number,
): Promise<Cost[]> {
  const best: Cost[] = [];
  await untilQuiet(system, 3_000, 100);
  for (let round = 1; round <= roundsMax; round++) {
    const [startMs, compiled] = [performance.now(), compilerSecondsOf(system.pids)];
    let hasImproved = false;
    for (const [i, size] of one.sizes.entries()) {
      const cost = await timer.time(one, size, durationMs);
      const bestMs = best[i]?.elapsedMs ?? Number.POSITIVE_INFINITY;
      hasImproved ||= cost.elapsedMs < (1 - warmingShare) * bestMs;
      if (cost.elapsedMs < bestMs) best[i] = cost;
    }
    const compilingMs = 1_000 * (compilerSecondsOf(system.pids) - compiled);
    if (!hasImproved && !(compilingMs > warmingShare * (performance.now() - startMs))) break;
  }
  return best;
}
