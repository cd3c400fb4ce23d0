import type { Logger } from '@naru/observability';
import { expect, test } from 'vitest';
import { parseBrokerConfig } from './broker-config.ts';
import { DynamicConfig, dynamicConfigDefinition } from './dynamic-config.ts';

const listeners = { listeners: 'CLIENTS://:9092,BROKERS://:9093' };
const protocols = { 'listener.security.protocol.map': 'CLIENTS:PLAINTEXT,BROKERS:PLAINTEXT' };
const settings = { 'broker.id': 1, ...listeners, ...protocols, 'inter.broker.listener.name': 'BROKERS' };
const connections = 'listener.name.clients.max.connections';
const rate = 'listener.name.clients.max.connection.creation.rate';

test('the limits of a listener, from the file and while the broker runs: those of one broker win', () => {
  const logger = { info: () => {}, warn: () => {} } as unknown as Logger;
  const dynamic = new DynamicConfig(parseBrokerConfig({ ...settings, [connections]: '100', [rate]: 20 }), logger);
  const limits = () => [
    dynamic.limitOf('CLIENTS', 'max.connections'),
    dynamic.limitOf('CLIENTS', 'max.connection.creation.rate'),
  ];
  expect(limits()).toEqual([100, 20]);
  dynamic.apply(
    new Map([
      [
        '<default>',
        new Map([
          [connections, '5'],
          [rate, '7'],
        ]),
      ],
      ['1', new Map([[connections, '6']])],
    ]),
  );
  expect(limits()).toEqual([6, 7]);
  expect(dynamic.limitOf('BROKERS', 'max.connections')).toBeUndefined();
  dynamic.apply(new Map());
  expect(limits()).toEqual([100, 20]);
});

test('an invalid limit is rejected under its full name, and a limit of an unknown listener has no effect', () => {
  expect(() => parseBrokerConfig({ ...settings, [connections]: 'many' })).toThrow(`'${connections}'`);
  expect(() => dynamicConfigDefinition.parseValue(rate as never, '0')).toThrow(`'${rate}'`);
  expect(parseBrokerConfig({ ...settings, 'listener.name.x.max.connections': '1' }).remarks).toEqual([
    'without effect: listener.name.x.max.connections (the only listeners are CLIENTS, BROKERS)',
  ]);
});
