import { returnedWork } from '@naru/client/internal';

/** A record of a sink stands for everything that its partition has delivered. */
export function isOffset(entry: unknown): boolean {
  const { topic, partition, offset, origin } = Object(entry);
  return typeof topic === 'string' && partition >= 0 && (offset >= 0 || origin !== undefined);
}

/** Awaits a call of a connector. The result of an Observable is the offsets that it emits, singly or in arrays. */
export async function resultOf(call: unknown, method: string, signal?: AbortSignal): Promise<unknown> {
  const result = await call;
  const emitted: unknown[] = [];
  const work = returnedWork(result, method, signal, (value) => {
    if (Array.isArray(value) || isOffset(value)) emitted.push(value);
  });
  if (work === undefined) return result;
  await work;
  return emitted.length > 0 ? emitted.flat() : undefined;
}
