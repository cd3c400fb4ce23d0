// Node's streams and RxJS request records long before they process them, so that a request cannot finish the previous
// record. Without explicit acknowledgements, these readers are refused before they have received a record.
import { IllegalStateError } from '../errors.ts';
import { observableMethod } from '../rules/returned-work.ts';

const readers: readonly [name: string, file: RegExp][] = [
  ['a stream', /\binternal[/\\](web)?streams[/\\]/],
  ['RxJS', /\brxjs[/\\].*\binnerFrom\./],
];
/** The functions of Node's streams that await nothing but an iterator. */
const pumps = /^(nextAsync|pumpToNode|pumpToWeb|pullAlgorithm)$/;
/** Enough for a chain of ten generators. */
const framesMax = 21;

function refusal(reader: string): IllegalStateError {
  return new IllegalStateError(
    `${reader} reads ahead, so records would be committed before they are processed: create the consumer with ` +
      "acknowledgementMode: 'explicit', and call consumer.acknowledge(record) in the last stage",
  );
}

/** RxJS asks an object for its Observable before it considers iterating over it. */
export function refusingRxjs<Source extends object>(source: Source): Source {
  const value = (): never => {
    throw refusal('RxJS');
  };
  return Object.defineProperty(source, observableMethod(), { value });
}

/**
 * Throws if the function `next` of an iterator was called for such a reader, directly or through generators. A stream
 * does not identify itself, so only the stack can tell. A plain loop is never refused, wherever it was started.
 */
export function refuseReadAhead(next: () => unknown): void {
  const frames = callersOf(next);
  let index = 0;
  // A generator is followed by its built-in `next`.
  while (frames[index + 1]?.getFunctionName() === 'next' && !frames[index + 1]?.getFileName()) index += 2;
  const reader = readers.find(([, file]) => file.test(frames[index]?.getFileName() ?? ''));
  if (reader !== undefined) throw refusal(reader[0]);
  if (frames[index]?.getFunctionName() === 'sendMany')
    throw new IllegalStateError(
      'sendMany reports a failure only at its end, when its record would be committed: call send in a loop',
    );
  // After its first await, it is followed by the event loop, and then by the function that awaits it.
  const awaiter = frames.slice(index + 1).find((frame) => frame.isAsync() || !isOfNode(frame));
  if (awaiter !== undefined && isOfNode(awaiter) && pumps.test(`${awaiter.getFunctionName()}`))
    throw refusal('a stream');
}

function isOfNode(frame: NodeJS.CallSite): boolean {
  return frame.getFileName()?.startsWith('node:') === true;
}

function callersOf(callee: () => unknown): (NodeJS.CallSite & { isAsync(): boolean })[] {
  const { prepareStackTrace, stackTraceLimit } = Error;
  const holder: { stack?: unknown } = {};
  // Unlike an assignment, `Reflect.set` does not throw under --frozen-intrinsics.
  Reflect.set(Error, 'prepareStackTrace', (_: unknown, frames: unknown) => frames);
  Reflect.set(Error, 'stackTraceLimit', framesMax);
  Error.captureStackTrace(holder, callee);
  const { stack } = holder;
  Reflect.set(Error, 'prepareStackTrace', prepareStackTrace);
  Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
  return Array.isArray(stack) ? stack : [];
}
