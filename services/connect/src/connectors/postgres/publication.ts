import { ConnectError } from '../../api/errors.ts';
import type { Capture } from './capture.ts';
import { type CatalogTable, fullName, readTables, sqlName } from './catalog.ts';
import { quoteName } from './client.ts';

export async function hasPublication({ withCatalog, config }: Capture): Promise<boolean> {
  const sql = 'SELECT FROM pg_publication WHERE pubname = $1';
  return (await withCatalog((client) => client.query(sql, [config['publication.name']]))).rowCount === 1;
}

/** Creates or extends the publication. Tables are never removed, because other connectors may need them. */
export async function preparePublication(capture: Capture): Promise<void> {
  const { withCatalog, config, log, isSelected } = capture;
  const { 'publication.name': name, 'publication.autocreate.mode': mode } = config;
  const list = (): Promise<CatalogTable[]> => withCatalog((client) => readTables(client, name));
  const change = (sql: string): Promise<unknown> =>
    withCatalog((client) => client.query(sql)).catch((cause: Error) => {
      throw new ConnectError(`${cause.message}: let a role with the privilege run ${sql}`, { cause });
    });
  if (!(await hasPublication(capture))) {
    if (mode === 'disabled')
      throw new ConnectError(`the publication ${name} does not exist: create it, or set publication.autocreate.mode`);
    const options = config['publish.via.partition.root'] ? ' WITH (publish_via_partition_root)' : '';
    await change(`CREATE PUBLICATION ${quoteName(name)}${mode === 'all_tables' ? ' FOR ALL TABLES' : ''}${options}`);
  }
  const added = mode === 'filtered' ? unpublished((await list()).filter(isSelected)) : [];
  if (added.length > 0) await change(`ALTER PUBLICATION ${quoteName(name)} ADD TABLE ${added.map(sqlName).join(', ')}`);

  const tables = await list();
  const missing = unpublished(tables.filter(isSelected)).map(fullName);
  if (missing.length > 0 && config['table.include.list'].length > 0)
    throw new ConnectError(
      `table.include.list selects ${missing.join(', ')}, but the publication ${name} has no changes by that name: ` +
        'add the table to it, and for a partitioned table set its parameter publish_via_partition_root',
    );
  if (!tables.some((table) => table.published && isSelected(table)))
    log.warn({ publication: name }, 'no table is captured yet; table.include.list needs names such as public.orders');
  const keyless = tables.filter(({ published, hasIdentity }) => published && !hasIdentity).map(fullName);
  if (keyless.length > 0)
    log.warn(
      { tables: keyless },
      'PostgreSQL refuses updates and deletes in published tables without a primary key or a replica identity',
    );
}

/** A partitioned table is published either under its own name or under the names of its partitions. */
function unpublished(tables: readonly CatalogTable[]): CatalogTable[] {
  const published = tables.filter((table) => table.published);
  const covers = (one: CatalogTable, other: CatalogTable): boolean =>
    one.root === other.root && (one.isPartitioned || other.isPartitioned);
  return tables.filter((table) => !table.published && !published.some((one) => covers(one, table)));
}
