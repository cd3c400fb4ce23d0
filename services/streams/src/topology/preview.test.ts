import { expect, test, vi } from 'vitest';
import { type KStream, StreamsBuilder, serdes } from '../index.ts';
import type { ProcessorNode, SourceNode } from './node.ts';
import { dropTestOf } from './preview.ts';

function previewOf(build: (stream: KStream<string, string>) => unknown) {
  const builder = new StreamsBuilder();
  build(builder.stream('in', { key: serdes.string(), value: serdes.string() }));
  const { nodes } = builder.build();
  const forward = vi.fn();
  const first = (nodes[1] as ProcessorNode).supplier({ forward } as never);
  const record = { key: 'key', value: 'value', timestamp: 0, headers: [] };
  return {
    drops: dropTestOf(nodes, nodes[0] as SourceNode)?.drops(record),
    process: () => first.process(record),
    forward,
  };
}

test.each([
  ['keeps', () => true, false, 1],
  ['drops', () => false, true, 0],
  ['promises to keep', () => Promise.resolve(true), false, 1],
  ['promises to drop', () => Promise.resolve(false), false, 0],
])('a filter that %s a record is called once', async (_, decide, isDropped, forwarded) => {
  const predicate = vi.fn<() => boolean | Promise<boolean>>(decide);
  const { drops, process, forward } = previewOf((stream) => stream.filter(predicate));
  await process();
  expect([drops, predicate.mock.calls.length, forward.mock.calls.length]).toEqual([isDropped, 1, forwarded]);
});

test('an error is thrown in the turn of its record, and a retry calls the filter again', () => {
  const predicate = vi.fn(() => true).mockImplementationOnce(() => JSON.parse('{'));
  const { drops, process, forward } = previewOf((stream) => stream.filter(predicate));
  expect(drops).toBe(false);
  expect(process).toThrow(SyntaxError);
  process();
  expect(forward).toHaveBeenCalledOnce();
});

test.each<[string, (stream: KStream<string, string>) => unknown]>([
  ['is asynchronous', (stream) => stream.filter(async () => false)],
  ['follows an action', (stream) => stream.peek(() => {}).filter(() => false)],
  ['has a sibling', (stream) => [stream.filter(() => false), stream.filter(() => true)]],
  ['shares its task with a processor', (stream) => stream.filter(() => false).process(() => ({ process() {} }))],
])('a filter that %s is not called early', (_, build) => {
  expect(previewOf(build).drops).toBeUndefined();
});
