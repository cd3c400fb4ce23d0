import { createHash } from 'node:crypto';
import { type SourceConnector, source } from '../../../api/connector.ts';
import { ConnectError } from '../../../api/errors.ts';
import { nameFilter } from '../../postgres/settings.ts';
import { openDatabase, parseUrl, warnOfUnusedParameters } from '../connection.ts';
import { type Database, PrivilegeError, type TableName } from '../database.ts';
import { isTableOfSink } from '../own-tables.ts';
import { nameOf, Poller } from './poller.ts';
import { type Config, settings, validate } from './settings.ts';

/** Polls the tables of PostgreSQL, MySQL or SQLite for new and changed rows. */
export const SqlSource: SourceConnector<typeof settings> = source({
  config: settings,
  unsupported: {
    'query.suffix': 'put the clause into the query',
    'timestamp.columns.mapping': 'use timestamp.column.name, with one connector for each name',
    'incrementing.column.mapping': 'use incrementing.column.name, with one connector for each name',
  },
  validate,
  repairsTables: true,
  tasks: ({ query, 'table.whitelist': tables }, max) =>
    Array.from({ length: query ? 1 : Math.min(max, tables.length || max) }, () => ({})),
  supportsExactlyOnce: ({ mode }) => mode.endsWith('incrementing'),
  async *read(context) {
    const { config, signal, task, taskCount, repairs } = context;
    warnOfUnusedParameters(config, context.log);
    const database = await openDatabase(config, 'read', signal);
    // The owner of a table does not depend on the other tables, so new tables need no coordination.
    const isOwn = ({ name }: TableName): boolean =>
      createHash('sha256').update(name).digest().readUInt32BE() % taskCount === task;
    const pollers = new Map<string | undefined, Poller>();
    const pollerOf = (table: TableName | undefined): Poller => {
      const poller = pollers.get(table?.name) ?? new Poller(context, database, table);
      pollers.set(table?.name, poller);
      return poller;
    };
    try {
      if (parseUrl(config['connection.url']).product === 'postgresql' && !config['skip.hidden.rows'])
        await database.set('row_security = off');
      for (let requests = repairs?.requests ?? []; ; await context.clock.sleep(config['poll.interval.ms'])) {
        const all: [string, TableName | undefined][] = config.query
          ? [[config['topic.prefix'], undefined]]
          : [...byTopic(await selectedTables(database, config), config)];
        const own = all.filter(([, table]) => table === undefined || isOwn(table));
        if (requests.length > 0) {
          const requested = own.filter(([, table]) => requests.some((one) => one.table === nameOf(table)));
          yield requested.map(([, table]) => pollerOf(table).requestRepair());
          const foreign = all.filter((entry) => !own.includes(entry)).map(([, table]) => nameOf(table));
          await repairs?.accept(requests.filter(({ table }) => !foreign.includes(table)));
          requests = [];
        }
        const routes = all.map(([topic]) => repairs?.routeOf(topic));
        for (const [topic, table] of own) {
          const route = repairs?.routeOf(topic);
          yield* pollerOf(table).poll(topic, routes.indexOf(route) !== routes.lastIndexOf(route));
        }
      }
    } catch (error) {
      if (!(error instanceof PrivilegeError && error.message.includes('row-level security'))) throw error;
      throw new ConnectError(`${error.message}: give the role BYPASSRLS, or set skip.hidden.rows=true`);
    } finally {
      await database.close();
    }
  },
});

async function selectedTables(database: Database, config: Config): Promise<TableName[]> {
  const { 'table.whitelist': wanted, 'table.blacklist': unwanted } = config;
  const matches = nameFilter(config['table.include.list'], config['table.exclude.list']);
  const isNamed = ({ schema, name }: TableName, text: string): boolean => text === name || text === `${schema}.${name}`;
  const existing = (await database.select(database.dialect.tables))
    .filter(([, , type]) => config['table.types'].some((one) => one === type))
    .map(([schema, name]) => ({ schema: String(schema), name: String(name) }))
    .filter(({ schema }) => schema === (config['schema.pattern'] || schema));
  const missing = wanted.find((text) => !existing.some((table) => isNamed(table, text)));
  if (missing !== undefined)
    throw new ConnectError(`table.whitelist names ${missing}, which does not exist; a view needs table.types=VIEW`);
  const tables = existing
    .filter(
      (table) => (wanted.length === 0 && !isTableOfSink(table.name)) || wanted.some((text) => isNamed(table, text)),
    )
    .filter((table) => !unwanted.some((text) => isNamed(table, text)) && matches(`${table.schema}.${table.name}`));
  if (tables.length === 0) throw new ConnectError('the database has no table that the settings select');
  return tables;
}

/** A character that a topic cannot have becomes an underscore, with its code if tables would share a topic. */
function byTopic(tables: readonly TableName[], config: Config): Map<string, TableName> {
  const topicOf = ({ name }: TableName, hasCodes = false): string =>
    config['topic.prefix'] +
    name.replace(/[^\w.-]/g, (unit) => (hasCodes ? `_u${unit.charCodeAt(0).toString(16).padStart(4, '0')}` : '_'));
  const plain = tables.map((table) => topicOf(table));
  const topics = new Map<string, TableName>();
  for (const table of tables) {
    const usual = topicOf(table);
    const topic = topicOf(table, plain.indexOf(usual) !== plain.lastIndexOf(usual));
    if (topics.has(topic)) throw new ConnectError(`several tables would share the topic ${topic}: select one of them`);
    topics.set(topic, table);
  }
  return topics;
}
