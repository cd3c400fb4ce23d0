import type pg from 'pg';
import type { SourceContext } from '../../api/connector.ts';
import { ConnectError } from '../../api/errors.ts';
import { fullName, readColumns, readTypes } from './catalog.ts';
import { connect } from './client.ts';
import type { Relation } from './pgoutput.ts';
import { type Config, loginOf, nameFilter } from './settings.ts';
import { CapturedTable } from './table.ts';

/** What the snapshot and the stream of one task share. */
export interface Capture extends SourceContext<Config> {
  /** Runs short queries on the session for the catalog, one caller at a time. */
  withCatalog<T>(work: (client: pg.Client) => Promise<T>): Promise<T>;
  /** Opens a session without time limits, which ends with the task at the latest. */
  connect(options?: { readonly replication: 'database' }): Promise<pg.Client>;
  isSelected(table: Pick<Relation, 'schema' | 'name'>): boolean;
  describe(relation: Relation): Promise<CapturedTable>;
}

/** The slot is queried regularly, so this limit also detects a server that has disappeared without a reset. */
const queryTimeoutMs = 60_000;

export async function openCapture(context: SourceContext<Config>): Promise<Capture> {
  const { config, signal } = context;
  const catalog = await connect(loginOf(config), signal, { query_timeout: queryTimeoutMs });
  const hasSchema = nameFilter(config['schema.include.list'], config['schema.exclude.list']);
  const hasTable = nameFilter(config['table.include.list'], config['table.exclude.list']);
  const tablesByTopic = new Map<string, string>();
  let turn: Promise<unknown> = Promise.resolve();
  const withCatalog: Capture['withCatalog'] = (work) => {
    const result = turn.then(() => work(catalog));
    turn = result.catch(() => {});
    return result;
  };
  return {
    ...context,
    withCatalog,
    async connect(options) {
      const client = await connect(loginOf(config), signal, options);
      await client.query('SET statement_timeout = 0; SET idle_in_transaction_session_timeout = 0');
      return client;
    },
    isSelected: (table) => hasSchema(table.schema) && hasTable(fullName(table)),
    async describe(relation) {
      const types = await withCatalog((client) => readTypes(client, relation.columns));
      const columns = await withCatalog((client) => readColumns(client, relation.id));
      const table = new CapturedTable(context, relation, types, columns);
      const name = fullName(relation);
      const owner = tablesByTopic.get(table.topic) ?? name;
      tablesByTopic.set(table.topic, owner);
      if (owner === name) return table;
      throw new ConnectError(`${owner} and ${name} would share the topic ${table.topic}: use a connector for each`);
    },
  };
}
