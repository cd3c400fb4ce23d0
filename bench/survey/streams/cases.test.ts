import * as streams from '@naru/streams';
import { afterEach, expect, test, vi } from 'vitest';
import { streamsCases } from './cases.ts';
import { storeName, topologyOf } from './topologies.ts';

const build = (topology: string) => topologyOf({ topology, inputs: 'inputs', id: 'id' }, () => {});

afterEach(() => vi.restoreAllMocks());

test('each operator of the DSL is in the topology of a case', () => {
  const classes = Object.entries(streams).filter(([name]) => /K(Grouped)?(Stream|Table)$|^StreamsBuilder$/.test(name));
  const spies = classes.flatMap(([name, exported]) => {
    const { prototype } = exported as unknown as { prototype: Record<string, () => unknown> };
    const methods = Object.getOwnPropertyNames(prototype).filter((method) => method !== 'constructor');
    return methods.map((method) => ({ operator: `${name}.${method}`, spy: vi.spyOn(prototype, method) }));
  });
  for (const { topology } of streamsCases) build(topology);
  expect(spies.map(({ operator }) => operator)).toContain('WindowedCogroupedKStream.aggregate');
  expect(spies.filter(({ spy }) => spy.mock.calls.length === 0).map(({ operator }) => operator)).toEqual([]);
});

test("each method of a store's view is the query of a case", () => {
  const application = new streams.Streams(build('leftStored'), {
    applicationId: 'id',
    bootstrapServers: '127.0.0.1:1',
  });
  expect(streamsCases.map(({ query }) => query)).toEqual(
    expect.arrayContaining(Object.keys(application.store(storeName))),
  );
});
