import type { Client, Producer } from '@naru/client';

/**
 * Returns the producer for a session of this worker in its group. It discards its records when that session ends,
 * because a worker that was cut off would otherwise deliver them after the writes of its successor.
 */
export function sessionProducers(client: Client): (session: AbortSignal) => Producer {
  const producers = new WeakMap<AbortSignal, Producer>();
  return (session) => {
    session.throwIfAborted();
    const known = producers.get(session);
    if (known !== undefined) return known;
    const producer = client.producer({ lingerMs: 0 });
    producers.set(session, producer);
    session.addEventListener('abort', () => void producer.close({ timeoutMs: 0 }).catch(() => {}));
    return producer;
  };
}
