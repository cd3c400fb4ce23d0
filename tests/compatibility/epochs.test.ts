// Since release 0.7.0, a crash can leave leader epochs that are only in marker files and in the journal. Each broker's
// directory is opened alone, because a cluster would repair a wrong recovery from the other replicas.
import { globSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { crc32c } from '@naru/record';
import { afterAll, describe, expect, test } from 'vitest';
import { decodeFrame, generationOf } from '../../services/broker/src/log/journal/journal-format.ts';
import { JournalWorld } from '../../services/broker/src/log/testing/journal-world.ts';
import { dataDirectory } from '../../services/broker/src/log/testing/log-world.ts';
import { extract, recorded, temporaryDirectory } from './archives.ts';

/** The contents of a data directory by path. A folder has no bytes. */
type Files = Map<string, Buffer | undefined>;

const directory = await temporaryDirectory();
await extract(recorded('0.7.0/data.tar.gz'), directory.path);
afterAll(() => directory[Symbol.asyncDispose]());

function filesOf(brokerId: number): Files {
  const cwd = join(directory.path, `cluster/broker-${brokerId}/data`);
  const read = (path: string): Buffer | undefined => (statSync(path).isFile() ? readFileSync(path) : undefined);
  return new Map(globSync('**', { cwd }).map((path) => [path, read(join(cwd, path))]));
}

const namesIn = (files: Files, suffix: string): string[] =>
  [...files.keys()].flatMap((path) => new RegExp(`^failed-over-0/(.*)${suffix}$`).exec(path)?.[1] ?? []).sort();

/** Returns the removed epochs as `EPOCH_OFFSET`. */
function removeMarkers(files: Files): string[] {
  return namesIn(files, '.epoch.tmp').filter((name) => files.delete(`failed-over-0/${name}.epoch.tmp`));
}

/** Does the same for the journal, by giving the entries to a lease that no log has. */
function removeEntries(files: Files): string[] {
  const [[lease], removed] = [namesIn(files, '.journalid'), [] as string[]];
  const journal = files.get('journal-format-03/0.journal') as Buffer;
  for (let at = 0; ; ) {
    const frame = decodeFrame(journal, at, generationOf(journal) as Buffer);
    if (frame === undefined) return removed;
    for (const { leaseId, baseOffset, bytes } of frame.entries) {
      if (bytes.length !== 4 || leaseId.toString('hex') !== lease) continue;
      removed.push(`${Buffer.from(bytes).readInt32BE()}_${baseOffset}`);
      leaseId.fill(0);
    }
    journal.writeUInt32BE(crc32c(journal.subarray(at + 4, at + frame.sizeBytes)), at);
    at += frame.sizeBytes;
  }
}

async function recover(brokerId: number, files: Files): Promise<object> {
  const world = new JournalWorld();
  for (const [name, bytes] of [...files].sort(([a], [b]) => a.length - b.length)) {
    const path = join(dataDirectory, name);
    if (bytes === undefined) await world.complete(world.node.runtime.disk.makeDirectory(path));
    else world.node.disk.writeAtRest(path, bytes);
  }
  const clusterId = /cluster\.id=(.*)/.exec(`${files.get('meta.properties')}`)?.[1] as string;
  const log = (await world.start({ brokerId, clusterId })).get(namesIn(files, '.topicid')[0] as string, 0);
  const epochs = log?.leaderEpochs.entries.map(({ epoch, startOffset }) => `${epoch}_${startOffset}`);
  return { epochs, end: log?.logEndOffset, damage: log?.damage };
}

describe.each([1, 2])('the epoch that release 0.7.0 began on broker %i before the crash', (brokerId) => {
  test('is in a marker file and in the journal, and its record is rejected without both', async () => {
    const files = filesOf(brokerId);
    expect([removeMarkers(files), removeEntries(files)]).toEqual([['1_10'], ['1_10']]);
    expect(await recover(brokerId, files)).toMatchObject({ epochs: ['0_0'], end: 10 });
  });

  test.each([
    ['the marker file', removeEntries],
    ['the journal', removeMarkers],
  ])('is recovered from %s alone', async (_, removeOthers) => {
    const files = filesOf(brokerId);
    removeOthers(files);
    expect(await recover(brokerId, files)).toEqual({ epochs: ['0_0', '1_10'], end: 11, damage: undefined });
  });
});
