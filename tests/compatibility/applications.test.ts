import { describe, expect, test } from 'vitest';
import { kinds, loadSdk, runProgram } from '../simulation/applications/run.ts';
import { checkOutRelease, isInHistory } from './release-code.ts';
import { releases } from './releases.ts';

/** The pattern identifies the fault in the transcript of a program. */
type Fault = readonly [fault: string, firstSeed: number, RegExp];

const faultsOf070: readonly Fault[] = [
  [
    'run commits records with 64-bit keys that no handler has seen',
    133,
    /serialize a BigInt[\s\S]*VIOLATED: only processed records are committed(?!.*wasDelivered)/,
  ],
  [
    'sendMany succeeds without storing a reused array',
    208,
    /VIOLATED: a successful send is stored.*sequence: 'calls'.*position: \{\}/,
  ],
  [
    'a reused Buffer is stored with later content',
    80,
    /^(?![\s\S]*overwrites its bytes)[\s\S]*VIOLATED: a record has the content of its call.*b'#+'/,
  ],
  [
    'an error of a partitioner is unhandled, and its send never settles',
    6480,
    /VIOLATED: no error is left unhandled.*partitioner has failed[\s\S]*VIOLATED: every call settles/,
  ],
];

const faultsOf080: readonly Fault[] = [
  ['Streams writes the later content of a reused buffer', 12, /VIOLATED: a result has the content of its call.*b'#+'/],
  ['Streams restores the later content of a reused buffer', 28, /VIOLATED: a restored store has the rows/],
  [
    'Streams writes dead letters while it closes',
    169,
    /VIOLATED: only a failed record becomes a dead letter.*the pool is closed/,
  ],
  ['a loop over batches does not commit its start position', 20, /VIOLATED: the start position is committed/],
  ['run starts records while the client closes a worker', 53, /VIOLATED: no record starts after the call of close/],
  [
    'run writes dead letters while the client closes a worker',
    101,
    /VIOLATED: only a failed record becomes a dead letter/,
  ],
  ["a pipe into a producer's stream holds the event loop", 16, /VIOLATED: quick functions share the event loop/],
  [
    'what a send callback throws after an error is only logged',
    464,
    /VIOLATED: what a callback throws after an error is uncaught.*send callback gives up/,
  ],
  [
    'what a commit callback throws after an error is only logged',
    1716,
    /VIOLATED: what a callback throws after an error is uncaught.*commit callback gives up/,
  ],
  [
    'a write that an abort has rejected is stored',
    32,
    /StreamWriter.write of \S+ fails with Error: aborted[\s\S]*VIOLATED: a failed record is absent/,
  ],
  [
    "a source stores a page's cursor before the page is written",
    650,
    /^(?![\s\S]*(changes the arguments|advances the offsets))[\s\S]*'shared by all records'[\s\S]*VIOLATED: only the offsets of written/,
  ],
  [
    'a source that advances the offset it has received skips records',
    490,
    /^(?![\s\S]*changes the arguments)[\s\S]*'in each record'.*\n.*advances the offsets[\s\S]*VIOLATED: only the offsets of written/,
  ],
  [
    'a repeated put gets what the failed call has left',
    235,
    /^(?![\s\S]*changes the arguments)[\s\S]*flush undefined[\s\S]*the sink changes its argument[\s\S]*VIOLATED: only processed records/,
  ],
  [
    'the records of a failed flush are committed',
    219,
    /flush 'empties it first'[\s\S]*flush asks for a retry(?:(?!put receives|changes its)[\s\S])*VIOLATED: only processed records/,
  ],
  [
    'a slow sink loses its membership in every round',
    59,
    /mood: 'slow', focus: 'sink'[\s\S]*no longer a member[\s\S]*VIOLATED: a sink that advances receives each record once/,
  ],
  [
    'nothing is committed if flush returns rows',
    939,
    /flush 'returns rows'(?:(?!VIOLATED|offsets are \[ (?!0, 0))[\s\S])*VIOLATED: the work is finished/,
  ],
];

const faultsOf091: readonly Fault[] = [
  ['a group skips retained records', 157, /falls behind a deletion[\s\S]*VIOLATED: only processed records/],
  ['an exception doubles a count', 943, /a function throws once[\s\S]*VIOLATED: a store counts each record once/],
  ['a restarted loop skips its page', 45, /reads pages[\s\S]*some records fail[\s\S]*VIOLATED: only processed records/],
  ['a stream commits its buffer', 285, /a reader reads ahead[\s\S]*VIOLATED: only processed records/],
  ['an Observable never runs', 734, /a handler returns an Observable[\s\S]*VIOLATED: only processed records/],
  ['one partition holds up all', 798, /VIOLATED: a stuck record holds up no other partition/],
];

describe.each([
  { release: releases['0.7.0'], faults: faultsOf070 },
  { release: releases['0.8.0'], faults: faultsOf080 },
  { release: releases['0.9.1'], faults: faultsOf091 },
])('generated applications find the faults of $release.version', ({ release, faults }) => {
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
