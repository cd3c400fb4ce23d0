import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { brokerSettings, observe } from '../../conformance/tiering/script.ts';
import { tieredWorld } from './tiered-world.ts';

/** Kafka searches only the local segments for the largest timestamp. */
const differences = [
  'all remote | offset for -3 | NONE offset 5 time 3020 epoch 0',
  'partly deleted | offset for -3 | NONE offset 5 time 3020 epoch 0',
];

test('tiered topics have the offsets and errors of Apache Kafka', async () => {
  const { sim, brokers } = await tieredWorld({}, { brokers: 1, brokerConfig: brokerSettings });
  const recorded = readFileSync(new URL('../../conformance/tiering/kafka.txt', import.meta.url), 'utf8');
  const stepOf = (line: string): string => line.slice(0, line.lastIndexOf('|'));
  const lines = recorded.trim().split('\n').slice(1);
  const expected = lines.map((line) => differences.find((own) => stepOf(own) === stepOf(line)) ?? line);
  expect(await sim.complete(observe(brokers), 200_000)).toEqual(expected);
}, 120_000);
