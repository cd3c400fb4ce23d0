import { describe } from 'vitest';
import { callCases } from './call-cases.ts';
import { connectionCases } from './connection-cases.ts';
import { hostilePeerCases } from './hostile-peer-cases.ts';
import { streamCases } from './stream-cases.ts';
import type { TransportWorld } from './transport-world.ts';

/**
 * The tests that every transport must pass. The simulated and the real transports run the same tests, because a
 * simulation that behaves differently proves nothing.
 */
export function transportContract(name: string, make: () => Promise<TransportWorld>): void {
  describe(`${name}: the transport contract`, () => {
    callCases(make);
    streamCases(make);
    connectionCases(make);
    hostilePeerCases(make);
  });
}
