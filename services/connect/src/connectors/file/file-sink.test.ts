import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { RetriableError } from '../../api/errors.ts';
import { FileStreamSink } from './file-sink.ts';

it('does not commit records that went to a deleted file', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'naru-files-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'copy.txt');
  const task = await FileStreamSink.start({ config: { file, format: 'text' }, task: 0 } as never);
  const records = [{ value: 'one' }] as never;
  rmSync(file);
  await task.put(records);
  await expect(task.flush?.()).rejects.toThrow(RetriableError);
  await task.put(records);
  await task.flush?.();
  await task.stop?.();
  expect(readFileSync(file, 'utf8')).toBe('one\n');
});

it.each([
  ['text', 'Struct{at=10:00:00.123456}\n'],
  ['json', '{"at":"10:00:00.123456"}\n'],
])('writes a logical type with its meaning as %s', async (format, expected) => {
  const directory = mkdtempSync(join(tmpdir(), 'naru-files-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'copy.txt');
  const task = await FileStreamSink.start({ config: { file, format }, task: 0 } as never);
  const fields = [{ name: 'at', schema: { type: 'int64', name: 'io.debezium.time.MicroTime' } }];
  await task.put([{ value: { at: 36_000_123_456 }, valueSchema: { type: 'struct', fields } }] as never);
  await task.flush?.();
  await task.stop?.();
  expect(readFileSync(file, 'utf8')).toBe(expected);
});
