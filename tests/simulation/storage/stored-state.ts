import { batchesOf } from '@naru/record';
import type { SimulatedDisk } from '@naru/runtime/simulated';
import { applyChange, type LogFacts } from '../../../services/broker/src/log/state/facts.ts';
import { decodeRecords, encodeRecord } from '../../../services/broker/src/log/state/state-format.ts';
import { segmentPaths } from '../checkers/stored-log.ts';

export function storedState(disk: SimulatedDisk, directory: string): { facts: LogFacts; sequence: number } {
  const { records } = decodeRecords(disk.contentOf(`${directory}/log-state`));
  const facts = records[0]?.change as LogFacts;
  for (const { change } of records.slice(1)) applyChange(facts, change);
  return { facts, sequence: records.at(-1)?.sequence ?? 0 };
}

/**
 * Gives the state of a closed log the epochs that its batches have, as `naru log rebuild` or the conversion of an
 * earlier format would. `emptyEpochs` has the start offsets of further epochs.
 */
export function acceptEpochs(disk: SimulatedDisk, directory: string, emptyEpochs: Record<number, number> = {}): void {
  const epochs = { ...emptyEpochs };
  let latest = -1;
  for (const path of segmentPaths(disk, directory)) {
    for (const { header } of batchesOf(disk.contentOf(path))) {
      if (header.partitionLeaderEpoch <= latest) continue;
      latest = header.partitionLeaderEpoch;
      epochs[latest] = header.baseOffset;
    }
  }
  changeState(disk, directory, (facts) => Object.assign(facts, { epochs }));
}

/** Replaces the state of a closed log with a valid one. */
export function changeState(disk: SimulatedDisk, directory: string, change: (facts: LogFacts) => void): void {
  const { facts, sequence } = storedState(disk, directory);
  change(facts);
  disk.writeAtRest(`${directory}/log-state`, encodeRecord({ sequence, change: facts }));
}
