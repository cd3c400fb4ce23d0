// NARU_HISTORIES is the number of histories for each version, and NARU_HISTORY_SEED the first seed.
// NARU_HISTORY_WITHOUT lists features of history.ts that are left out.
import { expect, it } from 'vitest';
import { ifAvailable, Unavailable } from '../../harness/installed.ts';
import { PostgresServer, postgresVersions } from '../database/postgres-server.ts';
import { installTimeoutMs } from '../harness/programs.ts';
import { isAcceptable, runHistories } from './history-run.ts';

const count = Number(process.env.NARU_HISTORIES ?? 32);
const firstSeed = Number(process.env.NARU_HISTORY_SEED ?? 1);
const without = process.env.NARU_HISTORY_WITHOUT?.split(',') ?? [];
const historiesPerRun = 250;

const runs = postgresVersions.flatMap((version, v) =>
  Array.from({ length: Math.ceil(count / historiesPerRun) }, (_, i) => ({
    version,
    first: firstSeed + v * count + i * historiesPerRun,
    length: Math.min(historiesPerRun, count - i * historiesPerRun),
  })),
);

it.for(runs)(
  'PostgreSQL $version: $length histories from seed $first end in equal tables or in a report',
  { timeout: installTimeoutMs },
  async ({ version, first, length }, { skip }) => {
    const started = await ifAvailable(() => PostgresServer.start(version));
    if (started instanceof Unavailable) return skip(started.message);
    await using server = started;
    const seeds = Array.from({ length }, (_, i) => first + i);
    const outcomes = await runHistories(server, seeds, without);
    const kinds = Object.groupBy(outcomes, ({ difference, report }) =>
      !difference ? 'equal' : report ? 'reported' : 'silent',
    );
    const { equal = [], reported = [], silent = [] } = kinds;
    console.log(`PostgreSQL ${version}: ${equal.length} equal, ${reported.length} reported, ${silent.length} silent`);
    const faults = outcomes
      .filter((outcome) => !isAcceptable(outcome))
      .map(
        ({ history, difference, report }) => `${history.table} (${[...history.features]}): ${difference}; ${report}`,
      );
    expect(faults).toEqual([]);
    expect(equal.length).toBeGreaterThan(0.7 * length);
  },
);
