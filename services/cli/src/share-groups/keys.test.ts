import type { BlockedKey } from '@naru/client';
import { expect, test } from 'vitest';
import { keyLines } from './keys.ts';

function lastLine(key: Uint8Array, memberId = 'm'): string {
  const job = { offset: 7n, state: 'running', deliveryCount: 1, memberId, record: { timestamp: 0 } };
  const keys = [{ topic: 't', partition: 0, key, waiting: 3, isLowerBound: true, job } as BlockedKey];
  return keyLines('g', { keys, waiting: 3, isOrdered: true, gaps: [] }, 180_000).at(-1) as string;
}

test.for([
  ['', '""'],
  ['größe "1"\\', '"größe \\"1\\"\\\\"'],
  ['\ufeffa\n\u001b[2J\u009b\u202e', '"\\u{feff}a\\u{a}\\u{1b}[2J\\u{9b}\\u{202e}"'],
  [Buffer.of(0xff, 0x1b), '0xff1b'],
  ['€'.repeat(100_000), `"${'€'.repeat(21)}"... (300000 bytes)`],
  [Buffer.alloc(65, 0x9b), `0x${'9b'.repeat(64)}... (65 bytes)`],
] as const)('a key cannot control the terminal: %$', ([key, text]) => {
  expect(lastLine(Buffer.from(key)).split(/ {2,}/)).toEqual([
    't',
    '0',
    '3+',
    '7',
    'running',
    '1',
    '3m',
    'm',
    '-',
    text,
  ]);
});

test('nor can the id of a member', () => {
  expect(lastLine(Buffer.from('k'), '\u001b[2J')).toContain(' \\u{1b}[2J ');
});
