import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { source } from '../../../services/connect/src/index.ts';
import { eventually, Fixture, numbers, offsetsOf } from './fixture.ts';

const fixture = new Fixture();

/** Counts from its offset up to `last`. */
const counting = source({
  config: { last: { type: 'int', required: true, doc: '' } },
  async *read({ config, connector, offsets, clock }) {
    for (let next = Number(offsets.get({})?.next ?? 0); next <= config.last; next++) {
      yield { topic: connector, value: String(next), partition: {}, offset: { next: next + 1 } };
    }
    await clock.sleep(3_600_000);
  },
});

const configOf = (name: string, last: number) => ({ name, 'connector.class': 'Test', last: String(last) });
/** Tasks commit only when they stop. */
const settings = { 'offset.flush.interval.ms': '3600000' };

async function runUntil(test: Awaited<ReturnType<Fixture['worker']>>, name: string, last: number): Promise<void> {
  const task = await test.start(configOf(name, last));
  await eventually(async () => expect((await fixture.values(name)).at(-1)).toBe(String(last)));
  await task.stop();
}

it.for([
  { name: 'waited', successor: false, stored: 4 },
  { name: 'moved', successor: true, stored: 10 },
])('a source whose worker has lost its session commits only without a successor: $name', async (given) => {
  const { name, successor, stored } = given;
  const distributed = { ...settings, 'group.id': 'g' };
  const [old, other] = [await fixture.worker(counting, distributed), await fixture.worker(counting, distributed)];
  await runUntil(other, name, 1);
  const session = new AbortController();
  const tenure = { session: () => session.signal, isOutdated: async () => false };
  const task = await old.start(configOf(name, 3), { tenure });
  await eventually(async () => expect(await fixture.values(name)).toEqual(numbers(4)));
  session.abort();
  if (successor) await runUntil(other, name, 9);
  await task.stop();
  expect(await offsetsOf(other, configOf(name, 0))).toEqual([stored]);
});

it('a copy of the offsets file repeats the later records, and leaves the original alone', async () => {
  const original = await fixture.worker(counting, settings);
  const copy = join(original.directory, 'copy.json');
  await runUntil(original, 'copied', 1);
  copyFileSync(join(original.directory, 'offsets.json'), copy);
  await runUntil(original, 'copied', 3);
  await runUntil(await fixture.worker(counting, { ...settings, 'offset.storage.file.filename': copy }), 'copied', 4);
  expect(await fixture.values('copied')).toEqual(['0', '1', '2', '3', '2', '3', '4']);
  expect(await offsetsOf(original, configOf('copied', 0))).toEqual([4]);
});
