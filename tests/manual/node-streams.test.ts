// Runs the manual's ways to feed a Node stream and RxJS, with a record that fails.
import { Readable, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { ConsumerRecord } from '@naru/client';
import { concatMap, from, retry } from 'rxjs';
import { expect, test } from 'vitest';
import { ScriptedReading } from '../../services/client/src/testing/scripted-reading.ts';
import { codeBlocks, read } from './pages.ts';

const samples = codeBlocks(read('docs/clients/acknowledgements.md'));

test.each(['pipeline', 'concatMap'])('the sample with %s commits exactly the records before a failed one', (name) =>
  ScriptedReading.play(async (scene) => {
    const code = samples.find((sample) => sample.code.includes(name))?.code ?? '';
    const body = code.replaceAll(/^import .*/gm, '').replace("'orders'", "'t'");
    const client = { consumer: (options: object) => scene.consumer(options), close: () => scene.client.close() };
    const handle = async ({ offset }: ConsumerRecord): Promise<void> => {
      await scene.sleep(1_000);
      if (offset === 7n) throw new Error('the disk is full');
    };
    // The delay of `retry` would use real timers.
    const retryAtOnce = ({ count }: { count: number }) => retry(count);
    const names = { client, handle, Readable, Writable, pipeline, concatMap, from, retry: retryAtOnce };
    const run = new Function(...Object.keys(names), `return (async () => {${body}})()`);
    await Promise.allSettled([run(...Object.values(names)), scene.sleep(30_000)]);
    await scene.client.close();
    expect(scene.committed).toBe(7);
  }),
);
