// Finds what the settings select but the events lack.
import { ConnectError } from '../../api/errors.ts';
import type { RepairStep, Warning } from '../../api/warnings.ts';
import type { Capture } from './capture.ts';
import { type CatalogTable, fullName, type Named } from './catalog.ts';
import { quoteName } from './client.ts';
import { harmedTables, harmOf } from './publication.ts';
import type { Survey, SurveyedTable } from './survey.ts';

export const sql = (text: string): RepairStep => ({ kind: 'sql', text });
export const manual = (text: string): RepairStep => ({ kind: 'manual', text });
export const quotedName = ({ schema, name }: Named): string => `${quoteName(schema)}.${quoteName(name)}`;
export const fullIdentity = (table: Named): RepairStep => sql(`ALTER TABLE ${quotedName(table)} REPLICA IDENTITY FULL`);

export function coverageWarnings(capture: Capture, survey: Survey): Warning[] {
  return [
    ...missingTables(capture, survey),
    ...missingOperations(capture, survey),
    ...survey.captured.flatMap((table) => missingColumns(capture, table)),
  ];
}

/** Changes do not name their partition if the publication reports them under the name of its root. */
export function refuseExcludedPartitions({ names, config }: Capture, { all, captured }: Survey): void {
  const ids = new Set(captured.map(({ definition }) => definition.id));
  const partition = all.find((one) => one.ancestors.some((id) => ids.has(id)) && names.excludedAs(one));
  if (partition === undefined) return;
  const fix = `ALTER PUBLICATION ${quoteName(config['publication.name'])} SET (publish_via_partition_root = false)`;
  throw new ConnectError(
    `${fullName(partition)} is excluded, but its rows are captured under the name of its partitioned table: ` +
      `remove the entry, or select the other partitions by their names and run ${fix}`,
  );
}

function* missingTables({ names, isSelected }: Capture, { unlogged, captured }: Survey): Generator<Warning> {
  for (const { pattern, setting } of names.unmatched)
    yield {
      id: `unmatched:${pattern}`,
      message: `${pattern} in ${setting} matches no table yet; views and foreign tables have no changes`,
      steps: [manual(`Correct ${setting}, unless the table is created later.`)],
    };
  const ids = new Set(captured.map(({ definition }) => definition.id));
  for (const table of unlogged.filter((one) => isSelected(one) || one.ancestors.some((id) => ids.has(id))))
    yield {
      id: `unlogged:${fullName(table)}`,
      message: `${fullName(table)} is not captured, because it is unlogged`,
      steps: [sql(`ALTER TABLE ${quotedName(table)} SET LOGGED`)],
    };
}

function* missingOperations({ config, isSelected }: Capture, { all, publication }: Survey): Generator<Warning> {
  if (publication === undefined || config['snapshot.mode'] === 'initial_only') return;
  const name = config['publication.name'];
  const partial = all.filter((table) => table.hasOnlyInserts && isSelected(table));
  for (const table of harmedTables(partial, all))
    yield identityWarning(table, `updates and deletes are not captured, because otherwise ${harmOf([table], [table])}`);
  const complete = all.filter((table) => publication.hasUpdates && table.published && !table.hasOnlyInserts);
  for (const table of harmedTables(complete, all))
    yield identityWarning(table, `because of the publication ${name}, ${harmOf([table], [table])}`);
  if (!publication.isComplete)
    yield {
      id: 'operations',
      message: `the publication ${name} leaves out inserts, updates or deletes`,
      steps: [sql(`ALTER PUBLICATION ${quoteName(name)} SET (publish = 'insert, update, delete, truncate')`)],
    };
}

function identityWarning(table: CatalogTable, message: string): Warning {
  const step = table.hasIdentity ? manual('Use a replica identity without generated columns.') : fullIdentity(table);
  return { id: `identity:${fullName(table)}`, message, steps: [step] };
}

function missingColumns({ names }: Capture, { definition, columns }: SurveyedTable): Warning[] {
  const missing = definition.columns.filter((one) => !columns.includes(one) && names.isIncluded(definition, one.name));
  return missing.map(({ name, isGenerated }) => {
    const column = `${fullName(definition)}.${name}`;
    const [cause, fix] = isGenerated
      ? ['PostgreSQL does not publish this generated column', 'Give each copy the same generated column, and']
      : ['the publication leaves it out', 'Add the column to the publication, or'];
    return {
      id: `column:${column}`,
      message: `the column ${column} is not captured, because ${cause}`,
      steps: [manual(`${fix} add ${column} to column.exclude.list.`)],
    };
  });
}
