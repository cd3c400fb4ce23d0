import { silentLogger } from '@naru/observability';
import { expect, test, vi } from 'vitest';
import { defaultLogConfig } from '../log/log-config.ts';
import { logConfigOf, logConfigReader } from './log-config-reader.ts';

const configOf = (overrides: Record<string, string>) =>
  logConfigOf(defaultLogConfig, new Map(Object.entries(overrides)), silentLogger);

test('overrides apply; an invalid or unknown one leaves the default', () => {
  const config = configOf({ 'retention.ms': '9223372036854775807', 'segment.ms': 'soon', 'not.yet.known': '1' });
  expect(config).toEqual({ ...defaultLogConfig, 'retention.ms': Number.MAX_SAFE_INTEGER });
});

test('the timestamp limit of Kafka 3 applies where the newer settings are not given', () => {
  const older = { 'message.timestamp.difference.max.ms': '5000' };
  expect(configOf(older)).toMatchObject({
    'message.timestamp.before.max.ms': 5_000,
    'message.timestamp.after.max.ms': 5_000,
  });
  expect(configOf({ ...older, 'message.timestamp.after.max.ms': '1000' })).toMatchObject({
    'message.timestamp.before.max.ms': 5_000,
    'message.timestamp.after.max.ms': 1_000,
  });
});

test('a warning about a setting without effect is logged once', () => {
  const warn = vi.fn();
  const read = logConfigReader(() => defaultLogConfig, { ...silentLogger, warn });
  const overrides = new Map([
    ['flush.messages', '1'],
    ['retention.ms', '7'],
  ]);
  expect(read(overrides)['retention.ms']).toBe(7);
  read(new Map([...overrides, ['preallocate', 'true']]));
  expect(warn.mock.calls.map(([{ setting }]) => setting)).toEqual(['flush.messages', 'preallocate']);
});
