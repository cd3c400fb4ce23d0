import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { appendFile, rename, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, describe, expect, it } from 'vitest';
import { createTopic } from '../../harness/topics.ts';
import { checkSink, checkSource, contractTimeoutMs, type Item } from '../harness/contract.ts';
import type { WorkerProcess } from '../harness/worker-process.ts';
import { Fixture, numbers } from './fixture.ts';

const fixture = new Fixture();
const directory = mkdtempSync(join(tmpdir(), 'naru-files-'));
const exactlyOnce = { mode: 'distributed', settings: { 'exactly.once.source.support': 'enabled' } } as const;
afterAll(() => rmSync(directory, { recursive: true }));

function fileSource(name: string) {
  const file = join(directory, name);
  return {
    name,
    topic: name,
    config: { 'connector.class': 'FileStreamSource', file, topic: name, 'value.converter': 'StringConverter' },
    write: (batch: readonly Item[]) => appendFile(file, batch.map((item) => `${JSON.stringify(item)}\n`).join('')),
  };
}

describe('the contract', { timeout: contractTimeoutMs }, () => {
  it('holds for FileStreamSource', () =>
    checkSource(fixture.cluster, { ...fileSource('lines'), duplicates: 'allowed' }));

  it('holds for FileStreamSource without duplicates in transactions', () =>
    checkSource(fixture.cluster, { ...fileSource('once'), worker: exactlyOnce, duplicates: 'none' }));

  it('holds for FileStreamSource without duplicates while its file is rotated and compressed', () => {
    const source = fileSource('rotated');
    const { file } = source.config;
    const nameOf = (rotation: number): string => `${file}-${2_000_000_000 + rotation}`;
    let rotations = 0;
    const write = async (batch: readonly Item[]): Promise<void> => {
      await source.write(batch.slice(0, batch.length >> 1));
      // Files that are rotated before the first offset is stored count as old.
      if ((await fixture.values('rotated').catch(() => [])).length > 0) {
        await rename(file, nameOf(++rotations));
        if (rotations > 1) {
          await writeFile(`${nameOf(rotations - 1)}.gz`, gzipSync(readFileSync(nameOf(rotations - 1))));
          rmSync(nameOf(rotations - 1));
        }
      }
      await source.write(batch.slice(batch.length >> 1));
    };
    return checkSource(fixture.cluster, { ...source, write, worker: exactlyOnce, duplicates: 'none' });
  });

  it('holds for DirectorySource without duplicates in transactions', () => {
    const cast = { transforms: 'a', 'transforms.a.type': 'Cast$Value', 'transforms.a.spec': 'id:int32' };
    let files = 0;
    return checkSource(fixture.cluster, {
      name: 'rows',
      topic: 'rows',
      config: {
        'connector.class': 'DirectorySource',
        'input.path': directory,
        topic: 'rows',
        'poll.interval.ms': 50,
        ...cast,
      },
      worker: exactlyOnce,
      duplicates: 'none',
      write: (batch) =>
        writeFile(
          join(directory, `${files++}.csv`),
          `id;key\r\n${batch.map(({ id, key }) => `${id};${key}\r\n`).join('')}`,
        ),
    });
  });

  it('holds for FileStreamSink', () => {
    const file = join(directory, 'sink.txt');
    return checkSink(fixture.cluster, {
      name: 'sink',
      config: { 'connector.class': 'FileStreamSink', file, format: 'json' },
      duplicates: 'allowed',
      // The kill can leave a part of a line.
      read: async () => (readFileSync(file, 'utf8').match(/^.*\}$/gm) ?? []).map((line) => JSON.parse(line)),
    });
  });
});

it('writes each line once if a suspended worker continues after its task has moved', { timeout: 300_000 }, async () => {
  const { cluster } = fixture;
  const { name, config } = fileSource('zombie');
  const settings = { ...exactlyOnce.settings, 'group.id': name, 'scheduled.rebalance.max.delay.ms': 0 };
  const lines = numbers(3_000);
  const append = (from: number) => appendFile(config.file, `${lines.slice(from, from + 1_000).join('\n')}\n`);
  const untilLine = (worker: WorkerProcess, line: string): Promise<void> =>
    worker.until(`line ${line} is committed`, async () => (await fixture.values(name)).includes(line));
  await createTopic(cluster.client, { name, partitions: 1 });
  await append(0);
  const zombie = await cluster.startWorker({ ...exactlyOnce, settings });
  await zombie.putConnector(name, { ...config, 'batch.size': 20, 'exactly.once.support': 'required' });
  await untilLine(zombie, '0');
  zombie.signal('SIGSTOP');
  await append(1_000);
  await cluster.expireMembers(name);
  const successor = await cluster.startWorker({ ...exactlyOnce, settings });
  await untilLine(successor, '1000');
  zombie.signal('SIGCONT');
  await append(2_000);
  await untilLine(successor, '2999');
  await Promise.all([zombie.stop(), successor.stop()]);
  expect(await fixture.values(name)).toEqual(lines);
});
