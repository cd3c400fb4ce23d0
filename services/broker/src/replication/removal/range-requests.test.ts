import { createSimulation } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { supportedFeatures } from '../../metadata/features.ts';
import { RangeRequests } from './range-requests.ts';

test('more ranges than fit in a request are sent in full requests, and each log receives its own description', async () => {
  const simulation = createSimulation({ seed: 1 });
  const sizes: number[] = [];
  const call = async (_id: number, _method: unknown, { ranges }: { ranges: unknown[] }) => {
    sizes.push(ranges.length);
    return { ranges };
  };
  const image = () => ({ brokers: new Map([[2, { features: supportedFeatures }]]) });
  const requests = new RangeRequests({ runtime: simulation.addNode('b1').runtime, image, peers: { call } } as never);
  const ranges = Array.from({ length: 450 }, (_, partition) => ({ partition }));
  const described = await simulation.complete(Promise.all(ranges.map((range) => requests.together(2, range as never))));
  expect([described, sizes]).toEqual([ranges, [200, 200, 50]]);
});
