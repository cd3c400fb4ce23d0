// The result of an asynchronous serializer arrives some microtasks after it was written. If the serializer reuses its
// memory, a concurrent call may have overwritten the result by then. That shows when two results have one address.
import { type Awaitable, isPromise } from '../awaitable.ts';

/** A call that has overwritten a result settles within this many microtasks of it. */
const graceTicks = 8;
/** A call that waits for I/O may always see other results in the meantime, although it writes its own after them. */
const repetitionsMax = 4;

/** The serialization of one value. */
export interface Serialization {
  call(isRepeated: boolean): Awaitable<Uint8Array | null>;
  take(bytes: Uint8Array | null): Buffer | null;
  readonly turnIfDue: (() => Promise<void> | undefined) | undefined;
}

/** The number of results at one address, and the last of the calls that take turns to use it. */
interface Address {
  results: number;
  lastCall?: Promise<unknown>;
}

const addresses = new WeakMap<ArrayBufferLike, Map<number, Address>>();
const reusedBy = new WeakMap<object, Address>();
let openCalls = 0;

/**
 * Calls a serializer and takes its result. Calls run concurrently until two results have the same address.
 * Those calls are then repeated, and from then on the calls of the serializer run one at a time.
 */
export function takeResult(serializer: object, work: Serialization): Awaitable<Buffer | null> {
  const reused = reusedBy.get(serializer);
  if (reused !== undefined) return inTurn(reused, work, 0);
  const result = work.call(false);
  if (!isPromise(result)) {
    if (openCalls > 0) noteAddress(result);
    return work.take(result);
  }
  return awaited(result, work).then(({ taken, address }) => {
    if (address === undefined || address.results === 1) return taken;
    reusedBy.set(serializer, address);
    return inTurn(address, work, 1);
  });
}

/** Other serializers may share the memory, so even a call that has its turn is repeated if they have used it. */
function inTurn(address: Address, work: Serialization, earlierCalls: number): Promise<Buffer | null> {
  const attempt = async (): Promise<Buffer | null> => {
    for (let calls = earlierCalls; ; calls++) {
      await work.turnIfDue?.();
      const { results } = address;
      const { taken } = await awaited(work.call(calls > 0), work);
      if (address.results <= results + 1 || calls === repetitionsMax) return taken;
    }
  };
  const result = Promise.resolve(address.lastCall).then(attempt, attempt);
  address.lastCall = result;
  return result;
}

async function awaited(result: Awaitable<Uint8Array | null>, { take }: Serialization) {
  openCalls++;
  try {
    const bytes = await result;
    const outcome = { taken: take(bytes), address: noteAddress(bytes) };
    for (let tick = 0; tick < graceTicks; tick++) await undefined;
    return outcome;
  } finally {
    openCalls--;
  }
}

function noteAddress(bytes: Uint8Array | null): Address | undefined {
  if (!ArrayBuffer.isView(bytes) || bytes.byteLength === 0) return undefined;
  const known = addresses.get(bytes.buffer) ?? new Map<number, Address>();
  const address = known.get(bytes.byteOffset) ?? { results: 0 };
  addresses.set(bytes.buffer, known.set(bytes.byteOffset, address));
  address.results++;
  return address;
}
