import { silentLogger } from '@naru/observability';
import type { backupRound } from '@naru/rpc';
import { objectStoreOf } from '@naru/runtime';
import { createSimulation } from '@naru/runtime/simulated';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { BackupStore } from '../backup-core/backup-store.ts';
import type { DataObject } from '../backup-core/manifest.ts';
import { unpack } from '../backup-core/pages.ts';
import { pairsOf } from '../backup-core/pairs.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { PartitionJob } from './partition-job.ts';
import { batchOf, type Entry, logs, saved } from './testing/generated-logs.ts';
import { upload } from './upload.ts';
import { ReplicasDiffer, witness } from './witness.ts';

const id = { topicId: 'topic', partition: 0 };

/** A job on a replica that has only the records from `logStartOffset` on. */
function jobOf(
  store: BackupStore,
  entries: readonly Entry[],
  logStartOffset = 0,
  parent?: backupRound.ManifestId,
): PartitionJob {
  const local = entries.slice(logStartOffset);
  const firsts = local.filter(({ epoch }, index) => epoch !== local[index - 1]?.epoch);
  const log = {
    logStartOffset,
    wasCompacted: false,
    leaderEpochs: { entries: firsts.map(({ epoch, offset }) => ({ epoch, startOffset: offset })) },
    read: async (offset: number) => ({
      kind: 'batches',
      records: [batchOf(local[offset - logStartOffset] as Entry)],
      nextOffset: offset + 1,
    }),
  } as unknown as PartitionLog;
  const cut = { ...id, leaderEpoch: 0, startOffset: 0, endOffset: entries.length, lastEpoch: -1 };
  const terms = { round: (parent?.round ?? 0) + 1, timeMs: 0, objectBytes: 300, pageEntries: 2 };
  return { log, store, cut, parent, terms, isTiered: false, logger: silentLogger, step: async () => {} };
}

function withStore(work: (store: BackupStore) => Promise<void>): Promise<void> {
  const sim = createSimulation({ seed: 1 });
  return sim.complete(work(new BackupStore(objectStoreOf(sim.addNode('a').runtime, 's3://bucket'), 'id')));
}

async function save(uploader: PartitionJob, confirmer: PartitionJob): Promise<backupRound.ManifestId> {
  const uploaded = await upload(uploader, 'none', () => false);
  return (await witness(confirmer, uploaded, async () => true)).manifest ?? expect.unreachable();
}

test('rounds follow appends and truncations without the local copies of saved records', async () => {
  const round = fc.record({ truncated: fc.oneof(fc.constant(0), fc.nat(12)), appended: logs, count: fc.nat(12) });
  await fc.assert(
    fc.asyncProperty(fc.array(round, { minLength: 2, maxLength: 12 }), (rounds) =>
      withStore(async (store) => {
        let log: Entry[] = [];
        let parent: backupRound.ManifestId | undefined;
        for (const [epoch, { truncated, appended, count }] of rounds.entries()) {
          const kept = Math.max(0, log.length - truncated);
          const added = appended.slice(0, kept === 0 ? count + 1 : count);
          log = [...log.slice(0, kept), ...added.map((each) => ({ ...each, epoch, offset: kept + each.offset }))];
          parent = await save(jobOf(store, log, kept, parent), jobOf(store, log, 0, parent));
          const manifest = await unpack(store, await store.loadManifest(id, parent));
          const objects = await Promise.all(manifest.entries.map((each) => store.loadObject(id, each as DataObject)));
          const whole = saved(log);
          expect(Buffer.concat(objects.map(({ batches }) => batches)).equals(whole.batches)).toBe(true);
          expect(objects.flatMap(({ footer }) => footer.aborts)).toEqual(whole.aborts);
          expect({ ...manifest, entries: [] }).toEqual({ ...whole.manifest, entries: [] });
        }
      }),
    ),
    { numRuns: 60 },
  );
});

test.each([{ key: 1 }, { epoch: 1 }])('a witness rejects an upload that differs in %o', (difference) =>
  withStore(async (store) => {
    const entry: Entry = { offset: 0, epoch: 0, producerId: 0, kind: 'value', key: 0 };
    await expect(save(jobOf(store, [{ ...entry, ...difference }]), jobOf(store, [entry]))).rejects.toThrow(
      ReplicasDiffer,
    );
  }),
);

test.each([
  ['abc', [1, 2, 3], '1,2 2,3 3,1'],
  ['aab', [1, 2, 3], '1,3 2,3 3,1'],
  ['aab', [1, 2], ''],
  ['aaa', [1, 3], '1,3 3,1'],
  ['aa', [1], ''],
  ['a', [1], '1,1'],
])('replicas on the hosts %s, of which %o are in sync, form the pairs "%s"', (names, members, pairs) => {
  const hosts = new Map([...names].map((name, index) => [index + 1, name]));
  expect(pairsOf({ replicas: [...hosts.keys()], adding: [] }, members, hosts).join(' ')).toBe(pairs);
});
