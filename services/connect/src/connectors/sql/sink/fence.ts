import { RetriableError } from '../../../api/errors.ts';
import type { KeyedContext, KeyedHost } from '../../../api/keyed-sink.ts';
import { Copies } from './copies.ts';
import { Migrations } from './migrations.ts';
import { fixedSchema } from './rows.ts';
import type { Session } from './session.ts';
import { type Config, keepsCopies } from './settings.ts';
import { StaleRows } from './stale-rows.ts';
import type { TableGuard } from './tables.ts';
import { Writers } from './writers.ts';

/** The parts of a task that need its own tables in the database. */
export interface Fence {
  readonly writers: Writers;
  readonly guard: TableGuard;
  /** Only for a sink that keeps copies. */
  readonly staleRows?: StaleRows;
}

/** Returns undefined, with a warning, if the role may not create or use these tables. */
export async function openFence(
  { config, log }: KeyedContext<Config>,
  host: KeyedHost,
  session: Session,
): Promise<Fence | undefined> {
  const schema = fixedSchema(config, session.database.dialect);
  const writers = new Writers(session, schema, host.group);
  const scope = { config, log, host, session, writers, schema };
  const copies = keepsCopies(config) ? new Copies(scope) : undefined;
  const tables = copies ? [writers.table, copies.table] : [writers.table];
  try {
    for (const table of tables) await table.ensure();
  } catch (error) {
    if (error instanceof RetriableError) throw error;
    // The table of `exactly.once` also rejects repeated records.
    if (config['exactly.once'] && copies === undefined) return undefined;
    const { currentUser } = session.database.dialect;
    const user = currentUser && String(await session.database.select(currentUser));
    const grants = user ? tables.map(({ quoted }) => `GRANT SELECT, INSERT, UPDATE ON ${quoted} TO ${user}`) : [];
    const steps = [...tables.map(({ definition }) => definition), ...grants].map(
      (text) => ({ kind: 'sql', text }) as const,
    );
    await host.warnOfNoFence((error as Error).message, steps);
    return undefined;
  }
  if (copies === undefined) return { writers, guard: { beforeChange: ({ record }) => writers.check(record.origin) } };
  const staleRows = new StaleRows(scope, copies);
  return { writers, staleRows, guard: new Migrations(scope, copies, staleRows) };
}
