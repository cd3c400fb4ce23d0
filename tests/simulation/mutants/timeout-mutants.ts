import type { Mutant } from './mutant.ts';

const stalls = { guard: 'row 121', test: 'tests/simulation/sdk/own-stalls.test.ts' };
const links = { guard: 'row 121', test: 'tests/simulation/sdk/narrow-links.test.ts' };

/** Wrong rules for the time that the SDK gives a broker. */
export const timeoutMutants: readonly Mutant[] = [
  {
    name: 'count-a-stall-against-the-broker',
    file: 'services/client/src/cluster/pending-request.ts',
    line: 'const stalledMs = nowMs - this.#nextCheckMs;',
    wrong: 'const stalledMs = 0;',
    ...stalls,
  },
  {
    name: 'wait-for-a-peer-in-one-step',
    file: 'packages/runtime/src/scheduling/peer-timers.ts',
    line: 'let timer = timers.after(stepMs, () => step(heldMs));',
    wrong: 'let timer = timers.after(heldMs + timeoutMs, onTimeout);',
    ...stalls,
  },
  {
    name: 'cancel-a-response-that-arrives',
    file: 'packages/runtime/src/scheduling/peer-timers.ts',
    line: 'export const earnedMsPerByte = 0.5;',
    wrong: 'export const earnedMsPerByte = 0;',
    ...links,
  },
  {
    name: 'wait-for-a-trickle',
    file: 'packages/runtime/src/scheduling/peer-timers.ts',
    line: 'export const earnedMsPerByte = 0.5;',
    wrong: 'export const earnedMsPerByte = 1_000;',
    ...links,
  },
  {
    name: 'begin-with-the-largest-transfer',
    file: 'services/client/src/cluster/transfer-size.ts',
    line: 'return Math.max(this.#rule.bytesMin, this.#bytes);',
    wrong: 'return Number.POSITIVE_INFINITY;',
    ...links,
  },
  {
    name: 'time-out-behind-earlier-uploads',
    file: 'services/client/src/producer/produce-lane.ts',
    line: 'for (const [id, { pending }] of this.#open) if (id > request.correlationId) pending.extend(nowMs);',
    wrong: '',
    ...links,
  },
  {
    name: 'stay-silent-during-a-download',
    file: 'packages/rpc/src/socket/keepalive.ts',
    line: 'if (readBytes >= download.bytesMin && writtenBytes < download.returnedShare * readBytes) this.#session.ping();',
    wrong: '',
    guard: links.guard,
    test: 'packages/rpc/src/simulated/simulated-faults.test.ts',
  },
];
