import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { waitWhile } from '../waiting.ts';
import { recordBaseline } from './baseline.ts';
import { compare } from './comparison.ts';
import type { Probe } from './observation.ts';
import { type Described, healthy, outputOf } from './testing/tools.ts';

interface State extends Described {
  readonly dataDir?: string;
}

interface Case {
  readonly before?: State;
  readonly after?: State;
  /** The state five seconds after the change. */
  readonly later?: State;
  readonly givenUp?: string;
  readonly isResumed?: boolean;
  /** Matches the outcome, the seconds of waiting, and the output. */
  readonly result: RegExp;
}

function probeOf(state: () => State): Probe {
  const run = async (...words: string[]): Promise<string> => outputOf(words.join(' '), state()) ?? '';
  return {
    tool: run,
    read: run,
    modifiedAt: async (path) => Number(await run('stat -c', path)),
    coordinatorDirectory: async () => state().dataDir ?? '/data/c',
  };
}

async function check(node: string | undefined, each: Case): Promise<void> {
  const { before = {}, after = before, later = after, givenUp, isResumed = false } = each;
  let output = '';
  vi.spyOn(process.stderr, 'write').mockImplementation((text) => {
    output += text;
    return true;
  });
  const baseline = {
    ...(await recordBaseline(
      probeOf(() => before),
      node,
    )),
    isResumed,
  };
  const startMs = Date.now();
  const probe = probeOf(() => (Date.now() - startMs > 5_000 ? later : after));
  const outcome = await waitWhile(300_000, () => compare(probe, baseline, givenUp ? [givenUp] : [])).then(
    () => 'success',
    (error: Error) => {
      output += error.message;
      return 'failure';
    },
  );
  expect(`${outcome} ${(Date.now() - startMs) / 1000}s ${output.replaceAll('\n', ' ')}`).toMatch(each.result);
}

beforeEach(() => {
  vi.useFakeTimers({ now: 0, toFake: ['Date', 'performance'] });
  vi.spyOn(timers, 'setTimeout').mockImplementation(async (ms = 0) => void vi.advanceTimersByTime(ms));
  syncBuiltinESMExports();
});
afterEach(() => {
  vi.restoreAllMocks().useRealTimers();
  syncBuiltinESMExports();
});

const topics = (changes: Record<string, string>): State => ({ topics: { ...healthy.topics, ...changes } });
const leaderless = topics({ single: 'none 1 1' });
const short = topics({ triple: '1 1,2,3 1' });
const elsewhere = { directories: { '/data/b': 'B triple-0' } };
const silent = { silence: 'timed out' };
const quiet = /^success 0s $/;

test.each(
  Object.entries<Case>({
    'no change': { result: quiet },
    'another cluster': { after: { id: 'second' }, result: /^failure 0s .*cluster second instead of first/ },
    'another directory': {
      after: { ...elsewhere, ...leaderless },
      result: /^failure 0s .*broker 1.*in \/data\/a, and now uses \/data\/b.*single-0.*Undo.*--give-up=\/data\/a$/,
    },
    'another directory, and every partition has a leader': { after: elsewhere, result: /^failure 0s / },
    'an empty disk at the same path': { after: { directories: { '/data/a': 'B' } }, result: /^failure 0s .*gone from/ },
    'a directory that fails': {
      after: { directories: { '/data/a': 'offline' } },
      result: /^failure 0s .*no directory/,
    },
    'the same directory at another path': { after: { directories: { '/data/b': 'A single-0' } }, result: quiet },
    'a failed and an empty directory are removed': {
      before: { directories: { '/x': 'offline other-0', '/y': 'Y', ...healthy.directories } },
      after: {},
      result: quiet,
    },
    'a directory is given up': { after: { ...elsewhere, ...leaderless }, givenUp: '/data/', result: quiet },
    'one with a similar name is given up': { after: elsewhere, givenUp: '/dat', result: /^failure 0s / },
    'a partition of another directory is not given up': {
      before: topics({ other: '2 2 2' }),
      after: { ...elsewhere, ...topics({ other: 'none 2 2' }) },
      givenUp: '/data/a',
      result: /^failure 302s .*other-0/,
    },
    'the revert of a wrong directory': {
      before: { ...elsewhere, ...leaderless },
      after: {},
      result: /^success 0s WARNING: broker 1 has returned/,
    },
    'a return that loses a partition': { before: elsewhere, after: leaderless, result: /^failure 0s .*single-0/ },
    'an earlier directory that was in use is no return': {
      before: { directories: { '/data/a': 'A', ...elsewhere.directories } },
      after: {},
      result: /^failure 0s /,
    },
    'a leader that returns': { after: leaderless, later: {}, result: /^success 6s waiting: .*single-0\. $/ },
    'a leader that does not': {
      after: leaderless,
      result: /^failure 302s .*without a leader: single-0.*accept-damage/,
    },
    'too few replicas in sync': { after: short, result: /^failure 302s .*below min.insync.replicas: triple-0/ },
    'a partition that had no leader': { before: leaderless, result: quiet },
    'created and deleted topics': { after: { topics: { created: 'none 1 1' } }, result: quiet },
    reassignments: { after: topics({ single: '1 1,2 1 2', triple: '2 1,2,3,4 2,3 4' }), result: quiet },
    'a broker that no longer responds': { after: silent, result: /^failure 302s .*no longer responds: timed out/ },
    'a tool that fails once': { after: silent, later: {}, result: /^success 6s / },
    'a broker that did not respond': { before: silent, result: /^success 0s The state before .* is unknown: timed/ },
    'damage of an earlier run': { after: leaderless, isResumed: true, result: /^failure 302s / },
    'brokers that have died since': { after: short, isResumed: true, result: quiet },
  }),
)('a broker: %s', (_, each) => check('broker-1', each));

test.each(
  Object.entries<Case>({
    'another directory': { after: { dataDir: '/other' }, result: /^failure 0s .*coordinator 1.*--give-up=\/data\/c$/ },
    'another directory while the brokers are down': {
      before: silent,
      after: { ...silent, dataDir: '/other' },
      result: /^failure 0s /,
    },
    'a lost leader': { after: leaderless, result: /^failure 302s / },
    'brokers that stop responding': { after: silent, result: /^failure 302s / },
    'brokers that have stopped since an earlier run': { after: silent, isResumed: true, result: /^success 30s .*WARN/ },
    'a new password of the tools': { after: { silence: 'Authentication failed' }, result: /^success 30s .*WARNING/ },
  }),
)('a coordinator: %s', (_, each) => check('coordinator-1', each));

const behind = topics({ triple: '1 1,2,3 1,2' });

test.each(
  Object.entries<Case>({
    'no change': { result: quiet },
    'another cluster': { after: { id: 'second', topics: {} }, result: /^failure 0s / },
    'a lost leader': { after: leaderless, result: /^failure 302s / },
    'a partition that had no leader': { before: leaderless, result: /^success 10s .*WARNING: .*leader: single-0/ },
    'a partition that was given up': { after: leaderless, givenUp: '/data', result: /^success 10s .*WARNING/ },
    'a repair that takes a moment': { before: short, later: {}, result: /^success 6s (?!.*WARNING)/ },
    'a replica that falls behind': { after: behind, result: /^success 120s .*WARNING: Under-replicated.*triple-0/ },
    'one that was behind': { before: behind, result: /^success 10s .*WARNING: Under-replicated/ },
    'dead brokers': { before: { ...short, running: '1' }, result: /^success 10s .*WARNING/ },
    'a stopped cluster that starts': { before: silent, after: leaderless, later: {}, result: /^success 6s / },
    'one that starts without its data': { before: silent, after: leaderless, result: /^failure 302s .*All brokers/ },
    'one that starts without a broker': {
      before: silent,
      after: { ...leaderless, running: '23' },
      result: /^success 10s .*WARNING/,
    },
    'one that the tools cannot reach': { before: silent, result: /^success 30s .*WARNING: .*cannot be verified/ },
  }),
)('a run: %s', (_, each) => check(undefined, each));
