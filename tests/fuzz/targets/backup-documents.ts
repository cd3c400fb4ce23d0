import assert from 'node:assert';
import {
  BackupObjectError,
  decodeBackupState,
  decodeFooter,
  decodeManifest,
  decodePage,
  decodePoint,
  encodeBackupState,
  encodeFooter,
  encodeManifest,
  encodePage,
  encodePoint,
} from '../../../services/broker/src/backup-core/index.ts';
import { ZnodeDecodeError } from '../../../services/broker/src/metadata/znode-fields.ts';
import { decoded, type FuzzTarget } from '../target.ts';

const open = [{ producerId: 1, producerEpoch: 0, firstOffset: 3 }];
const id = { round: 1, hash: 'ab' };
const range = { topicId: 'id', partition: 0, startOffset: 2, endOffset: 9 };
const content = { sizeBytes: 70, endOffset: 9, maxTimestampMs: 5 };

const seeds = [
  encodeFooter({
    blocks: [{ ...content, position: 0, crc: 7 }],
    aborts: [{ producerId: 1, firstOffset: 3, markerOffset: 8 }],
    openBefore: open,
  }),
  encodeManifest({
    ...range,
    epochs: [{ epoch: 1, startOffset: 0 }],
    open,
    entries: [{ ...id, ...content, baseOffset: 0, footerBytes: 9, savedMs: 6, abortsFrom: 3 }],
  }),
  encodePage({
    epochs: [{ epoch: 1, startOffset: 0 }],
    entries: [
      { ...id, ...content, baseOffset: 0, savedMs: 6, abortsFrom: 3, level: 1, documentBytes: 9, firstRound: 1 },
    ],
  }),
  encodePoint({
    round: 2,
    timeMs: 6,
    kind: 'partial',
    parentHash: 'cd',
    clusterId: 'cluster',
    partitions: [{ ...range, topic: 'a', lastEpoch: 1, sizeBytes: 70, manifest: id, isBehind: true }],
    tree: [{ path: '/a', data: Uint8Array.of(0, 200) }],
  }),
  encodeBackupState({
    isEnabled: true,
    url: 's3://a',
    id: 'b',
    intervalMs: 100,
    retainedPoints: 2,
    objectBytes: 256,
    excluded: ['a*'],
    clusterId: 'cluster',
    generation: 0,
    suspension: 'why',
    enabledMs: 1,
    runnerId: 1,
    round: 3,
    endedRound: 2,
    scheduledMs: 5,
    requestedRound: 3,
    check: 'footers',
    checkRound: 1,
    point: 'name',
    complete: { name: 'name', timeMs: 6 },
    failures: 1,
    problem: 'why',
    listedRound: 1,
    written: ['cd'],
    held: ['name'],
    pageEntries: 2,
    formatRound: 1,
    sweptKey: 'key',
  }),
];

const rewriters: readonly ((bytes: Uint8Array) => Uint8Array)[] = [
  (bytes) => encodeFooter(decodeFooter('key', bytes)),
  (bytes) => encodeManifest(decodeManifest('key', bytes)),
  (bytes) => encodePage(decodePage('key', bytes)),
  (bytes) => encodePoint(decodePoint('key', bytes)),
  (bytes) => encodeBackupState(decodeBackupState('/backup', bytes)),
];

/** Footers, manifests, pages, points and `/backup`. What is accepted is written and read again without a change. */
export const target: FuzzTarget = {
  isLocal: true,
  seeds,
  check: (input) =>
    rewriters.some((rewrite) => {
      const bytes = decoded(() => rewrite(input), BackupObjectError, ZnodeDecodeError);
      if (bytes !== undefined) assert.deepStrictEqual(rewrite(bytes), bytes);
      return bytes !== undefined;
    }),
};
