import fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeDataObject } from '../backup-core/backup-store.ts';
import { BackupObjectError, hashOf } from '../backup-core/document.ts';
import { parsePointName, pointName } from '../backup-core/keys.ts';
import { decodeManifest, encodeManifest } from '../backup-core/manifest.ts';
import { decodePoint, encodePoint, PointDecoder, pointKinds, type SavedZnode } from '../backup-core/point.ts';
import { isMarker, logs, outcomeOf, saved } from './testing/generated-logs.ts';

test('a decoded manifest and footer show the outcome of every record', () => {
  fc.assert(
    fc.property(logs, (log) => {
      const { manifest, object, batches, footer } = saved(log);
      expect(decodeManifest('key', encodeManifest(manifest))).toEqual(manifest);
      const { aborts } = decodeDataObject('key', Buffer.concat([batches, footer]), object).footer;
      const records = log.filter(({ kind }) => !isMarker(kind));
      const outcomes = records.map(({ producerId, offset }) => {
        const covers = (each: { producerId: number; firstOffset: number; markerOffset?: number }): boolean =>
          each.producerId === producerId && each.firstOffset <= offset && offset < (each.markerOffset ?? log.length);
        if (manifest.open.some(covers)) return 'open';
        return aborts.some(covers) ? 'abort' : 'commit';
      });
      expect(outcomes).toEqual(records.map((each) => outcomeOf(log, each)));
    }),
  );
});

test('a flipped bit or a truncation anywhere in a data object is detected', () => {
  fc.assert(
    fc.property(logs, fc.nat(), fc.nat(7), (log, choice, bit) => {
      const { object, batches, footer } = saved(log);
      const bytes = Buffer.concat([batches, footer]);
      const at = choice % bytes.length;
      expect(() => decodeDataObject('key', bytes.subarray(0, at), object)).toThrow(BackupObjectError);
      bytes[at] = bytes.readUInt8(at) ^ (1 << bit);
      expect(() => decodeDataObject('key', bytes, object)).toThrow(BackupObjectError);
    }),
  );
});

test('a point keeps any znode, and its name keeps its header', () => {
  const parentHash = fc.constantFrom(undefined, 'a'.repeat(32));
  const headers = fc.record({ round: fc.nat(), timeMs: fc.nat(), kind: fc.constantFrom(...pointKinds), parentHash });
  const znodes = fc.record({ path: fc.string(), data: fc.uint8Array().map((bytes) => Buffer.from(bytes)) });
  fc.assert(
    fc.property(headers, fc.array(znodes), (header, tree) => {
      const point = { ...header, clusterId: 'cluster', partitions: [], tree };
      const bytes = encodePoint(point);
      expect(decodePoint('key', bytes)).toEqual(point);
      expect(parsePointName(pointName(header, hashOf(bytes)))).toMatchObject({ ...header, hash: hashOf(bytes) });
    }),
  );
});

test('a point in any chunks and any layout decodes to what JSON.parse finds', () => {
  const text = fc.string({ unit: fc.constantFrom(...'"\\[]{},:aé\n') });
  const range = { startOffset: 0, endOffset: 0, lastEpoch: -1, sizeBytes: 0, manifest: undefined, isBehind: false };
  const counts = fc.constantFrom(0, 1, 2, 1_001);
  const znodes = fc.array(fc.record({ path: text, data: text.map((each) => Buffer.from(each)) }));
  fc.assert(
    fc.property(text, counts, znodes, fc.integer({ min: 1, max: 200 }), (topic, length, tree, chunkBytes) => {
      const partitions = Array.from({ length }, (_, partition) => ({ topic, topicId: 'id', partition, ...range }));
      const point = {
        round: 1,
        timeMs: 1,
        kind: 'partial',
        parentHash: undefined,
        clusterId: topic,
        partitions,
      } as const;
      const parsed = JSON.parse(String(encodePoint({ ...point, tree })));
      const unknown = { list: [1, [topic], { topic }], object: { tree: [{}] } };
      const bytes = Buffer.from(JSON.stringify({ tree: [], ...unknown, ...parsed }, undefined, chunkBytes % 2));
      const found: SavedZnode[] = [];
      const decoder = new PointDecoder((node) => found.push(node));
      for (let at = 0; at < bytes.length; at += chunkBytes) decoder.push(bytes.subarray(at, at + chunkBytes));
      expect([decoder.end('key'), found]).toEqual([point, tree]);
      expect(() => decodePoint('key', bytes.subarray(0, -chunkBytes))).toThrow(BackupObjectError);
    }),
    { numRuns: 40 },
  );
});

test('a later format, missing objects and a key that leaves its folder are rejected', () => {
  const { manifest } = saved([{ offset: 0, epoch: 0, producerId: 0, kind: 'value', key: 0 }]);
  expect(() => decodePoint('key', Buffer.from('{"format":3}'))).toThrow('needs a later release');
  expect(() => decodeManifest('key', encodeManifest({ ...manifest, endOffset: 2 }))).toThrow('end at offset 1');
  expect(() => decodeManifest('key', encodeManifest({ ...manifest, topicId: '../a' }))).toThrow('not an identifier');
});
