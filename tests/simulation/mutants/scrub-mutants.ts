import type { Mutant } from './mutant.ts';

const scrub = 'services/broker/src/log/scrub/';
const scrubberTest = `${scrub}scrubber.test.ts`;

/** Wrong rules of the scrubber. */
export const scrubMutants: readonly Mutant[] = [
  {
    name: 'scrub-without-repair',
    file: `${scrub}scrubber.ts`,
    line: 'if (isCurrent() && canBeRepaired(log)) log.reportDamage(damage);',
    wrong: '',
    guard: 'row 72',
    test: scrubberTest,
  },
  {
    name: 'scrub-only-checksums',
    file: `${scrub}segment-check.ts`,
    line: 'const knownEpoch = this.#options.epochOf(baseOffset);',
    wrong: 'const knownEpoch = epoch;',
    guard: 'row 72',
    test: scrubberTest,
  },
  {
    name: 'scrub-across-a-truncation',
    file: `${scrub}segment-watch.ts`,
    line: 'const { truncationsCount } = log;',
    wrong: 'return () => !segment.isGone && log.recoveryPoint !== undefined; const { truncationsCount } = log;',
    guard: 'row 72',
    test: scrubberTest,
  },
  {
    name: 'repair-a-replica-that-is-needed',
    file: 'services/broker/src/replication/core/replica-lifecycle.ts',
    line: 'return otherCopiesCount >= effectiveMinIsr(minIsrFor(minInSync, replicas.length), replicas.length - 1);',
    wrong: 'return true;',
    guard: 'row 72',
    test: 'tests/simulation/storage/scrubbing.test.ts',
  },
];
