import { casesOf, nameOf } from '../../../conformance/batches/cases.ts';
import { unlistedOf } from '../../../conformance/batches/differences.ts';
import { readRecording, recordedSeed } from '../../../conformance/batches/recording.ts';
import type { Claim } from '../compare.ts';

const ofKafka = readRecording();
const cases = new Map(casesOf(recordedSeed).map((sent) => [nameOf(sent), sent]));

/** The release did not have Apache Kafka's result, and the current code has it, apart from the listed differences. */
export function correctedBatches(key: RegExp): Claim[] {
  const accepts = (before: string, after: string, name: string): boolean => {
    const [sent, kafka] = [cases.get(name), ofKafka[name]];
    if (sent === undefined || kafka === undefined) return false;
    // Kafka too stores batches that no consumer can read, and the answer to a batch with two faults may follow either.
    const isMalformed =
      kafka.served === 'unreadable' ||
      (kafka.code !== 'NONE' && /^(baseOffset|attributes|producerId)$/.test(sent.field));
    if (before === JSON.stringify(kafka) && !isMalformed) return false;
    return unlistedOf(sent, JSON.parse(after), kafka).length === 0;
  };
  return [{ probe: 'batches', key, accepts }];
}
