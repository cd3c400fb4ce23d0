import { describe, expect, test } from 'vitest';
import { kinds, loadSdk, runProgram } from '../simulation/applications/run.ts';
import { checkOutRelease, isInHistory } from './release-code.ts';
import { releases } from './releases.ts';

/** The pattern identifies the fault in the transcript of a program. */
type Fault = readonly [fault: string, firstSeed: number, RegExp];

const faults: readonly Fault[] = [
  ['a group skips retained records', 157, /falls behind a deletion[\s\S]*VIOLATED: only processed records/],
  ['an exception doubles a count', 943, /a function throws once[\s\S]*VIOLATED: a store counts each record once/],
  ['a restarted loop skips its page', 45, /reads pages[\s\S]*some records fail[\s\S]*VIOLATED: only processed records/],
  ['a stream commits its buffer', 285, /a reader reads ahead[\s\S]*VIOLATED: only processed records/],
  ['an Observable never runs', 734, /a handler returns an Observable[\s\S]*VIOLATED: only processed records/],
  ['one partition holds up all', 798, /VIOLATED: a stuck record holds up no other partition/],
];

const release = releases['0.9.1'];

describe(`generated applications find the faults of ${release.version}`, () => {
  test.skipIf(!isInHistory(release)).each(faults)('%s', { timeout: 300_000 }, async (_, firstSeed, pattern) => {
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
