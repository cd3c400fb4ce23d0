import { beforeEach, describe, expect, test } from 'vitest';
import { RunningParts, type Shutdown } from './running-parts.ts';

describe('the parts of a broker', () => {
  let parts: RunningParts;
  let stopped: (string | Shutdown | undefined)[];

  beforeEach(() => {
    parts = new RunningParts();
    stopped = [];
    // The creation order differs from the stop order, because the ports are bound before the replicas exist.
    parts.started('logs', (shutdown) => void stopped.push('logs', shutdown));
    parts.started('listeners', async () => void stopped.push('listeners'));
    parts.started('replicas', () => void stopped.push('replicas'));
  });

  test('stop in the reverse order of going into service, one after the other', async () => {
    await parts.stop({ brokerEpoch: 7 });
    expect(stopped).toEqual(['listeners', 'replicas', 'logs', { brokerEpoch: 7 }]);
  });

  test('stop after a failed start as far as they were started, in spite of further errors', async () => {
    parts.started('controller', () => {
      throw new Error('thrown');
    });
    parts.started('membership', () => Promise.reject(new Error('rejected')));
    await parts.abandon();
    expect(stopped).toEqual(['listeners', 'replicas', 'logs', undefined]);
  });
});
