// Prints the cases of `read-ahead-cases.ts` that this Node refuses.
import { refuseReadAhead, refusingRxjs } from '../consumer/read-ahead.ts';
import { plainLoops, readersAhead } from './read-ahead-cases.ts';

function source(): AsyncIterableIterator<number> {
  let count = 0;
  const next = async (): Promise<IteratorResult<number>> => {
    if (count === 0) refuseReadAhead(next);
    return ++count > 3 ? { done: true, value: undefined } : { value: count };
  };
  const iterator: AsyncIterableIterator<number> = { next, [Symbol.asyncIterator]: () => iterator };
  return refusingRxjs(iterator);
}

for (const [name, read] of Object.entries({ ...readersAhead, ...plainLoops }))
  await read(source()).catch((error: Error) => console.log(/reads ahead/.test(error.message) ? name : error.stack));
