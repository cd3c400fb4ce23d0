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

/** Kafka is warm after a round in which its compilers have worked for less than this share of the time. */
const compilingShare = 0.15;
const roundsMax = 8;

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

/** Each round times all sizes, and the last one counts. Naru gets two rounds. */
async function timeWarm<Case extends Operation>(
  { pids }: System,
  timer: Timer<Case>,
  one: Case,
  durationMs: number,
): Promise<Cost[]> {
  for (let round = 1; ; round++) {
    const [startMs, compiled] = [performance.now(), compilerSecondsOf(pids)];
    const costs: Cost[] = [];
    for (const size of one.sizes) costs.push(await timer.time(one, size, durationMs));
    const isCompiling = 1_000 * (compilerSecondsOf(pids) - compiled) > compilingShare * (performance.now() - startMs);
    if (round === roundsMax || (round > 1 && !isCompiling)) return costs;
  }
}
