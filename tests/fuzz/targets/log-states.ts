import assert from 'node:assert';
import { crc32c } from '@naru/record';
import { decodeRecords, encodeRecord } from '../../../services/broker/src/log/state/state-format.ts';
import { batch, LogWorld } from '../../../services/broker/src/log/testing/log-world.ts';
import { permit } from '../../../services/broker/src/log/testing/permit.ts';
import type { FuzzTarget } from '../target.ts';

const original = new LogWorld('state');
const log = await original.open();
for (const epoch of [1, 2]) {
  await original.complete(log.assignEpoch(epoch, log.logEndOffset));
  for (let i = 0; i < 3; i++) log.appendAsLeader(batch(1, { valueBytes: 400 }), epoch, 0);
}
await original.complete(log.lifecycle.deleteRecordsBefore(permit, 1));
await original.complete(original.manager.close(1));
const image = original.node.disk.image();
const statePath = original.path('log-state');
const { records: stored } = decodeRecords(original.node.disk.contentOf(statePath));
const damage = { offset: 2, file: original.path(''), position: 0, reason: 'corrupt' };

function withoutChecksums(changes: readonly object[]): Buffer {
  return Buffer.from(changes.map((change) => JSON.stringify(change)).join('\n'));
}

function withChecksums(input: Buffer): Buffer {
  const lines = input.toString('latin1').split('\n');
  const checksumOf = (line: string): string => crc32c(Buffer.from(`${line}\n`, 'latin1')).toString(16);
  return Buffer.from(lines.map((line) => `${checksumOf(line).padStart(8, '0')} ${line}\n`).join(''), 'latin1');
}

/** The state of a log. Each line of an input gets its right checksum, and the log must open, if only as damaged. */
export const target: FuzzTarget = {
  isLocal: true,
  seeds: [
    withoutChecksums(stored.map(({ sequence, change }) => ({ sequence, ...change }))),
    withoutChecksums([{ sequence: 99, ...log.facts }]),
    withoutChecksums([
      { sequence: 99, ...log.facts, firstAbort: 3, removedBelow: 2, copiedAt: 2, cleanedTo: 4 },
      { sequence: 100, epochs: { 2: null }, damage },
    ]),
  ],
  check: async (input) => {
    const bytes = withChecksums(input);
    const { records } = decodeRecords(bytes);
    const again = decodeRecords(Buffer.concat(records.map(encodeRecord))).records;
    assert.strictEqual(JSON.stringify(again), JSON.stringify(records));
    if (records.length === 0) return false;
    const world = new LogWorld('state');
    world.node.crash();
    world.node.disk.restore(image);
    world.node.disk.writeAtRest(statePath, bytes);
    await world.open();
    await world.complete(world.manager.close(2));
    assert.deepStrictEqual(world.failures, []);
    return true;
  },
};
