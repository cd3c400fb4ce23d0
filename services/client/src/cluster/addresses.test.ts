import { expect, test } from 'vitest';
import { parseBootstrapServers } from './addresses.ts';

test.each([
  ['broker:9092', { host: 'broker', port: 9092 }],
  ['PLAINTEXT://broker:9092', { host: 'broker', port: 9092 }],
  ['INTERNAL://[::1]:9092', { host: '::1', port: 9092 }],
])('%s is a valid address', (text, address) => {
  expect(parseBootstrapServers([text])).toEqual([address]);
});

test.each([
  ['http://broker:9092', 'host:port'],
  ['broker', 'host:port'],
  ['broker:0', 'host:port'],
  ['SSL://broker:9093', 'give only host:port, and set security.protocol'],
  ['sasl_plaintext://broker:9092', 'give only host:port, and set security.protocol'],
])('%s is rejected', (text, reason) => {
  expect(() => parseBootstrapServers([text])).toThrow(reason);
});
