import type { Mutant } from './mutant.ts';

const directories = 'services/broker/src/log/directories/';
const directoriesTest = 'tests/simulation/storage/data-directories.test.ts';
const movesTest = 'tests/simulation/storage/interrupted-moves.test.ts';

/** Wrong rules of a broker with several data directories. */
export const directoryMutants: readonly Mutant[] = [
  {
    name: 'recreate-the-logs-of-an-absent-directory',
    file: `${directories}reconcile-logs.ts`,
    line: 'if (evidence.isIncomplete) await recordAbsent(parts, evidence.assigned).catch(confine);',
    wrong: '',
    guard: 'row 68',
    test: directoriesTest,
  },
  {
    name: 'trust-a-returned-directory',
    file: `${directories}reconcile-logs.ts`,
    line: 'if (best.isStale || (best.isIncoming && evidence.isIncomplete)) await markOutdated(parts, best.log);',
    wrong: '',
    guard: 'row 68',
    test: directoriesTest,
  },
  {
    name: 'format-an-empty-mount-point',
    file: `${directories}directory-startup.ts`,
    line: 'const mountPoint = missingMount(each, set);',
    wrong: 'const mountPoint = undefined;',
    guard: 'row 68',
    test: directoriesTest,
  },
  {
    name: 'use-the-target-of-an-uncommitted-move',
    file: `${directories}reconcile-logs.ts`,
    line: 'const isIncoming = directory.incoming.has(partitionDirectoryName(log.topic, log.partition));',
    wrong: 'const isIncoming = false;',
    guard: 'row 68',
    test: movesTest,
  },
];
