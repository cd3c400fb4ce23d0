import { expect, test } from 'vitest';
import { parseFlags } from '../flags.ts';
import { brokerIdsOf, checkRebalanceFlags, rateOf, rebalanceFlags } from './rebalance-flags.ts';

test('rates have optional units', () => {
  const texts = ['1000', '500k', '1.5M', '2MiB/s', '2 MB/s', '1G', 'none', '-1'];
  expect(texts.map(rateOf)).toEqual([1_000, 512_000, 1_572_864, 2 ** 21, 2e6, 2 ** 30, Infinity, Infinity]);
  for (const text of ['', '0', '-5', 'fast', '10Mbit', '9'.repeat(20)]) expect(() => rateOf(text)).toThrow('above 0');
});

test('brokers are named by their ids', () => {
  expect(brokerIdsOf(['10,2', 'broker-3', '2'])).toEqual([2, 3, 10]);
  expect(() => brokerIdsOf(['host:9092'])).toThrow("'host:9092' is not the id of a broker");
});

test.each(['--cancel --dry-run', '--status --throttle 5', '--json'])('%s is rejected', (line) => {
  const { values } = parseFlags(rebalanceFlags, line.split(' '));
  expect(() => checkRebalanceFlags(values)).toThrow(/cannot be combined|needs/);
});
