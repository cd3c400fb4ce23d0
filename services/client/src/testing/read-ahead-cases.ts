// The ways in which programs iterate over a consumer. They run on every supported Node, so they use no test library.
import { Duplex, PassThrough, Readable, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { ReadableStream, WritableStream } from 'node:stream/web';
import { concatMap, defer, from, lastValueFrom, of } from 'rxjs';

type Source = AsyncIterable<unknown>;
type Reader = (source: Source) => Promise<unknown>;

const sink = (): Writable => new Writable({ objectMode: true, write: (_item, _encoding, done) => done() });
const tick = (): Promise<void> => Promise.resolve();

async function* passing(source: Source): Source {
  for await (const item of source) yield item;
}
async function* delegating(source: Source): Source {
  yield* source;
}
async function* passingLater(source: Source): Source {
  await tick();
  for await (const item of source) yield item;
}
async function loop(source: Source): Promise<void> {
  for await (const _ of source) return;
}
async function loopLater(source: Source): Promise<void> {
  await tick();
  for await (const _ of source) return;
}
const inWrite = (work: () => Promise<void>): Promise<void> => {
  const write: Writable['_write'] = (_item, _encoding, done) => void work().then(() => done(), done);
  return pipeline(['start'], new Writable({ objectMode: true, write }));
};

export const readersAhead: Record<string, Reader> = {
  'Readable.from': (source) => pipeline(Readable.from(source), sink()),
  'a loop over Readable.from': (source) => loop(Readable.from(source)),
  'the operators of a Readable': (source) => Readable.from(source).forEach(tick, { concurrency: 4 }),
  pipeline: (source) => pipeline(source, sink()),
  'pipeline with a Transform': (source) => pipeline(source, new PassThrough({ objectMode: true }), sink()),
  'pipeline with a generator': (source) => pipeline(source, passing, sink()),
  'pipeline with three generators': (source) => pipeline(passing(delegating(source)), passing, sink()),
  'pipeline with a generator that waits first': (source) => pipeline(passingLater(source), sink()),
  'pipeline into a web stream': (source) => pipeline(source, new WritableStream() as never),
  'Readable.from with a generator': (source) => pipeline(Readable.from(passing(source)), sink()),
  'Readable.from with a generator that waits first': (source) => pipeline(Readable.from(passingLater(source)), sink()),
  'Duplex.from': (source) => pipeline(Duplex.from(source), sink()),
  // In Node 22, `compose` passes on no error of its source.
  compose: (source) =>
    new Promise((resolve, reject) => {
      pipeline(Readable.from(source).on('error', reject).compose<Readable>(passing), sink()).then(resolve, reject);
    }),
  'ReadableStream.from': (source) => ReadableStream.from(source).pipeTo(new WritableStream()),
  'ReadableStream.from with a generator': (source) => ReadableStream.from(passing(source)).pipeTo(new WritableStream()),
  RxJS: (source) => lastValueFrom(from(source)),
  'RxJS with a generator': (source) => lastValueFrom(from(passing(source))),
};

export const plainLoops: Record<string, Reader> = {
  'a loop': loop,
  'a loop that waits first': loopLater,
  'a loop over generators': (source) => loop(passing(delegating(passingLater(source)))),
  'calls of next': (source) => source[Symbol.asyncIterator]().next(),
  'the last function of a pipeline': (source) => pipeline(source, loop),
  'the same, when it waits first': (source) => pipeline(source, passing, loopLater),
  'a loop in write': (source) => inWrite(() => loop(source)),
  'the same in write, when it waits first': (source) => inWrite(() => loopLater(source)),
  'a loop in an operator of a Readable': (source) =>
    Readable.from([1])
      .map(() => loop(source))
      .toArray(),
  'the same in an operator, when it waits first': (source) =>
    Readable.from([1])
      .map(() => loopLater(source))
      .toArray(),
  'a loop in a listener of a stream': (source) =>
    new Promise((resolve) => Readable.from([1]).on('data', () => resolve(loop(source)))),
  'a loop in the sink of a web stream': (source) =>
    ReadableStream.from([1]).pipeTo(new WritableStream({ write: () => loopLater(source) })),
  'a loop in the source of a web stream': (source) =>
    new ReadableStream({ pull: (controller) => loopLater(source).then(() => controller.close()) }).getReader().read(),
  'a loop whose promise a stream awaits': (source) =>
    pipeline(Readable.from([loopLater(source)].map((p) => p.then(() => 1))), sink()),
  'a loop that a streamed generator calls': (source) =>
    pipeline(async function* () {
      yield await loop(source).then(() => 1);
    }, sink()),
  'a loop in an operator of RxJS': (source) => lastValueFrom(of(1).pipe(concatMap(() => loop(source)))),
  'a loop in defer of RxJS': (source) => lastValueFrom(defer(() => loopLater(source))),
};
