import type { ConsumerRecord } from '@naru/client';
import { describeFaults, judgeDelivery } from '../../harness/delivery.ts';
import { numberOf } from './records.ts';

type Keyed = Pick<ConsumerRecord, 'key' | 'value'>;

/** Returns the differences from the input. A copy must contain each record once, in the order of its key. */
export function differences(input: readonly Keyed[], output: readonly Keyed[]): readonly string[] {
  const idOf = (record: Keyed): string => String(numberOf(record));
  const expected = new Set(input.map(idOf));
  const { own = [], foreign = [] } = Object.groupBy(output, (record) =>
    expected.has(idOf(record)) && !String(record.value).includes('aborted') ? 'own' : 'foreign',
  );
  const { lost, duplicated, reordered } = judgeDelivery(expected, own, (record) => ({
    id: idOf(record),
    stream: String(record.key),
    sequence: numberOf(record),
  }));
  return describeFaults({
    lost,
    duplicated: duplicated.map(idOf),
    reordered: reordered.map(idOf),
    foreign: foreign.map(({ value }) => String(value)),
  });
}
