import { silentLogger } from '@naru/observability';
import { expect, test } from 'vitest';
import { writeState } from './isr-change.ts';

test('a write that throws has an unknown outcome, because the coordinators may have committed it', async () => {
  const writer = { changeIsr: () => Promise.reject(new Error('the connection was reset')) };
  expect(await writeState(writer, { topic: 't', partition: 0 } as never, silentLogger)).toEqual({ kind: 'unknown' });
});
