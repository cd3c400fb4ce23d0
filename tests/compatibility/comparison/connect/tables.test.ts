import { describe, test } from 'vitest';
import { products, type TestDatabase } from '../../../connect/database/databases.ts';
import { PostgresServer } from '../../../connect/database/postgres-server.ts';
import { postgresValues } from '../../../connect/oracle/values.ts';
import { fillPostgres, serverFor } from '../../../connect/oracle/values-route.ts';
import { Dice } from '../../../schema-registry/oracle/dice.ts';
import type { Pair } from '../compare.ts';
import {
  comparisonTimeoutMs,
  current,
  expectListed,
  hasOracles,
  releasedCode,
  runProbe,
  seed,
  size,
} from '../probe.ts';
import { sourceTables, tableCases } from './table-cases.ts';
import { TargetTables } from './target-tables.ts';

const probe = new URL('tables.probe.ts', import.meta.url);
const otherProducts = products.filter(({ product }) => product === 'SQLite' || (product === 'MariaDB' && size > 1));
const laterId = 1_000;

describe.skipIf(!hasOracles)('rows and columns', { timeout: comparisonTimeoutMs }, () => {
  // The inputs depend on the catalog, and so on the version.
  const postgres = serverFor(() => PostgresServer.start(15));
  const others = otherProducts.map(({ product, start }) => [product, serverFor(start)] as const);

  test('the current code fills empty tables as a release does, and continues the tables of that release', async () => {
    const databases: Record<string, TestDatabase> = { PostgreSQL: postgres() };
    for (const [product, server] of others) databases[product] = server();
    const dice = new Dice(String(seed));
    const sources = sourceTables(dice, await postgresValues(postgres(), seed, 6), size);
    const cases = tableCases(dice, sources, Object.keys(databases));
    await fillPostgres(postgres(), 'source', sources);
    const sqlSettings = Object.fromEntries(Object.entries(databases).map(([name, one]) => [name, one.sqlSettings]));
    const input = { sources, cases, sqlSettings, captureSettings: postgres().captureSettings };
    const tables = new TargetTables(databases, sources, cases);

    const releases = [];
    for (const [i, code] of releasedCode().entries()) {
      const prefix = `release${i}`;
      await tables.create(prefix);
      const captured = await runProbe(probe, code, { ...input, prefixes: [prefix], firstId: 0 });
      releases.push({ version: code.version, prefix, captured, before: await tables.read(prefix, 0) });
    }
    await tables.create('empty');
    const prefixes = ['empty', ...releases.map(({ prefix }) => prefix)];
    const captured = await runProbe(probe, current, { ...input, prefixes, firstId: laterId });
    const after = await tables.read('empty', laterId);
    const continued: Pair[] = [];
    for (const { version, prefix, before } of releases)
      continued.push({ version, before, after: await tables.read(prefix, laterId) });

    expectListed(
      'capture',
      releases.map((one) => ({ version: one.version, before: one.captured, after: captured })),
    );
    expectListed(
      'empty-tables',
      releases.map(({ version, before }) => ({ version, before, after })),
    );
    expectListed('continued-tables', continued);
  });
});
