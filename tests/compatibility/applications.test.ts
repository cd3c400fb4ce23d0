import { describe, expect, test } from 'vitest';
import { kinds, loadSdk, runProgram } from '../simulation/applications/run.ts';
import { checkOutRelease, isInHistory } from './release-code.ts';
import { releases } from './releases.ts';

const release = releases['0.7.0'];

/** Each pattern identifies its fault in the transcript of a program. */
const faults: readonly [fault: string, firstSeed: number, RegExp][] = [
  [
    'run commits records with 64-bit keys that no handler has seen',
    405,
    /serialize a BigInt[\s\S]*VIOLATED: only processed records are committed(?!.*wasDelivered)/,
  ],
  [
    'sendMany succeeds without storing a reused array',
    180,
    /VIOLATED: a successful send is stored.*sequence: 'calls'.*position: \{\}/,
  ],
  [
    'a reused Buffer is stored with later content',
    100,
    /^(?![\s\S]*overwrites its bytes)[\s\S]*VIOLATED: a record has the content of its call.*b'#+'/,
  ],
  [
    'an error of a partitioner is unhandled, and its send never settles',
    2550,
    /VIOLATED: no error is left unhandled.*partitioner has failed[\s\S]*VIOLATED: every call settles/,
  ],
];

describe.skipIf(!isInHistory(release))('generated applications find the faults of the SDK of 0.7.0', () => {
  test.each(faults)('%s', { timeout: 300_000 }, async (_, firstSeed, pattern) => {
    const released = await loadSdk(checkOutRelease(release));
    // The first seed only saves time. If the broker or the generator changes its program, others of its kind follow.
    for (let seed = firstSeed; seed < firstSeed + 1_000 * kinds.length; seed += kinds.length) {
      const { transcript = [] } = await runProgram(seed, released, 'transcript');
      if (!pattern.test(transcript.join('\n'))) continue;
      expect([...(await runProgram(seed, await loadSdk())).violations], `seed ${seed}`).toEqual([]);
      return;
    }
    expect.unreachable('no program has found the fault');
  });
});
