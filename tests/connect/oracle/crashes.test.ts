import { it } from 'vitest';
import { postgresVersions } from '../database/postgres-server.ts';
import { installTimeoutMs } from '../harness/programs.ts';
import { expectNoFault, outcomesOf, seedsFrom } from './histories-suite.ts';

/** Whether a history with an obstacle stops can depend on timing, so the seeds must leave a margin of equal ones. */
const runs = [
  ...postgresVersions.map((product, i) => ({ product, first: 13 + 24 * i, length: 24 })),
  { product: 'MariaDB', first: 6, length: 16 },
  { product: 'MySQL', first: 13, length: 12 },
];

it.for(runs)(
  'database $product: histories with crashes end in equal tables or in an error, and reveal no secret',
  { timeout: installTimeoutMs },
  async ({ product, first, length }, test) => {
    expectNoFault(await outcomesOf(test, product, seedsFrom(first, length), { hasCrashes: true }), 0.5);
  },
);
