import * as rpc from '@naru/rpc';
import { expect, test } from 'vitest';
import { stateKinds } from '../services/broker/src/memory/sizes.ts';
import { clientApis } from '../services/broker/src/requests/client-apis.ts';
import type { KafkaDependencies } from '../services/broker/src/requests/kafka/kafka-dependencies.ts';
import { kafkaRegistry } from '../services/broker/src/requests/kafka/registry.ts';
import { growths, keeping, keepingNothing, namesIn, ofNodes } from './aged/growth/table.ts';

test('every API of both protocols has one entry in aged/growth/table.ts', () => {
  const ofKafka = Array.from(kafkaRegistry({} as KafkaDependencies).values(), ({ api }) => api.name);
  const ofGrpc = Object.entries(rpc)
    .flatMap(([name, methods]) => (name.endsWith('Methods') ? Object.values<{ path: string }>(methods as never) : []))
    .map(({ path }) => path.split(/[./]/).slice(-2))
    .map(([service = '', method]) => (service in ofNodes ? `${service}.${method}` : method));
  const declared = [
    ...namesIn([...Object.keys(keeping), ...Object.values(keepingNothing)]),
    ...Object.entries(ofNodes).flatMap(([service, list]) => namesIn([list]).map((name) => `${service}.${name}`)),
  ];
  expect(declared.sort()).toEqual([...new Set([...ofKafka, ...ofGrpc])].sort());
});

test('every API with an admission, and every kind of state, has a generator', () => {
  const generated = namesIn(Object.keys(keeping));
  expect(clientApis.filter(({ name, admit }) => admit && !generated.includes(name))).toEqual([]);
  expect(new Set(growths.flatMap(({ kinds }) => kinds))).toEqual(new Set(Object.keys(stateKinds)));
});
