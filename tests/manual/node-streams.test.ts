// Runs the manual's way to feed a Node stream, with a write that fails.
import { stripTypeScriptTypes } from 'node:module';
import { Writable } from 'node:stream';
import { expect, test } from 'vitest';
import { ScriptedReading } from '../../services/client/src/testing/scripted-reading.ts';
import { codeBlocks, read } from './pages.ts';

const sample = codeBlocks(read('docs/clients/consumer.md')).find(({ code }) => code.includes('function feed'));
const feedOf = new Function('consumer', `${stripTypeScriptTypes(sample?.code ?? '')}; return feed;`);

test('neither a restart nor a close passes a record that the stream has not written', () =>
  ScriptedReading.play(async (scene) => {
    const consumer = scene.consumer({ maxPollRecords: 3 });
    const written: number[] = [];
    const failingAt = (failed: number) =>
      new Writable({
        write: async (chunk, _, done) => {
          await scene.sleep(2_000);
          const { n } = JSON.parse(String(chunk));
          if (n !== failed) written.push(n);
          done(n === failed ? new Error('the disk is full') : null);
        },
      });
    for (const failed of [4, 7]) await expect(feedOf(consumer)(failingAt(failed))).rejects.toThrow('the disk is full');
    await consumer.close();
    expect([written, scene.committed]).toEqual([[0, 1, 2, 3, 3, 4, 5, 6], 6]);
  }));
