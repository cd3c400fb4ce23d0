// Finds what the settings select but the events lack.
import { ConnectError } from '../../api/errors.ts';
import type { RepairStep, Warning } from '../../api/warnings.ts';
import type { Capture } from './capture.ts';
import { type CatalogColumn, fullName, type Named } from './catalog.ts';
import { quoteName } from './client.ts';
import { harmedTables, harmOf } from './publication.ts';
import { skips } from './settings.ts';
import type { Survey, SurveyedTable } from './survey.ts';
import type { TableState } from './table-state.ts';

export const sql = (text: string): RepairStep => ({ kind: 'sql', text });
export const manual = (text: string): RepairStep => ({ kind: 'manual', text });
export const quotedName = ({ schema, name }: Named): string => `${quoteName(schema)}.${quoteName(name)}`;
const fullIdentity = (table: Named): string => `ALTER TABLE ${quotedName(table)} REPLICA IDENTITY FULL`;
const run = (statements: readonly string[]): string => `run \`${statements.join('; ')}\``;

/** Throws if the server does not send something that the settings select. */
export function refuseLosses(capture: Capture, survey: Survey): void {
  const problem = unlogged(capture, survey) ?? missingOperations(capture, survey) ?? generatedColumns(capture, survey);
  if (problem !== undefined) throw new ConnectError(problem);
}

function unlogged({ names }: Capture, survey: Survey): string | undefined {
  const ids = new Set(survey.captured.map(({ definition }) => definition.id));
  const tables = survey.unlogged.filter(
    (one) => names.isSelected(one) || (one.ancestors.some((id) => ids.has(id)) && !names.excludedAs(one)),
  );
  if (tables.length === 0) return undefined;
  const fix = run(tables.map((table) => `ALTER TABLE ${quotedName(table)} SET LOGGED`));
  return `unlogged tables cannot be captured: ${fix}, or add ${tables.map(fullName)} to table.exclude.list`;
}

function missingOperations({ config, isSelected }: Capture, { all, publication }: Survey): string | undefined {
  if (publication === undefined || config['snapshot.mode'] === 'initial_only') return undefined;
  const name = config['publication.name'];
  const accept = (more: readonly string[]): string =>
    `skipped.operations=${[...new Set([...config['skipped.operations'].filter((one) => one !== 'none'), ...more])]}`;
  // A truncate shows in the catalog.
  const omitted = publication.omitted.filter((one) => one !== 't' && !skips(config, one));
  if (omitted.length > 0) {
    const fix = run([`ALTER PUBLICATION ${quoteName(name)} SET (publish = 'insert, update, delete, truncate')`]);
    return `the publication ${name} leaves out inserts, updates or deletes: ${fix}, or set ${accept(omitted)}`;
  }
  const partial = all.filter((table) => table.hasOnlyInserts && isSelected(table));
  const tables = skips(config, 'u', 'd') ? [] : harmedTables(partial, all);
  if (tables.length === 0) return undefined;
  const fix = tables.some(({ hidesIdentity }) => hidesIdentity)
    ? 'use a replica identity without generated columns'
    : `add a primary key, or ${run(tables.map(fullIdentity))}`;
  return (
    `updates and deletes of ${tables.map(fullName).join(', ')} cannot be captured without a replica identity: ` +
    `${fix}, or use table.exclude.list, or set ${accept(['u', 'd'])} to capture only the inserts of all tables`
  );
}

function missingColumns({ names }: Capture, { definition, columns }: SurveyedTable): CatalogColumn[] {
  return definition.columns.filter((one) => !columns.includes(one) && names.isIncluded(definition, one.name));
}

function generatedColumns(capture: Capture, { captured }: Survey): string | undefined {
  const columns = captured.flatMap((table) =>
    missingColumns(capture, table).flatMap(({ name, isGenerated }) =>
      isGenerated ? `${fullName(table.definition)}.${name}` : [],
    ),
  );
  if (columns.length === 0) return undefined;
  const entries = columns.map((name) => name.replace(/[\\^$*+?()[\]{}|,`]/g, '.'));
  return (
    `PostgreSQL does not publish the generated columns ${columns.join(', ')}: let the copies generate them too, ` +
    `and set \`column.exclude.list=${[...capture.config['column.exclude.list'], ...entries]}\``
  );
}

/** Throws after an update that may have changed a key without its old value. The table is repaired once that ends. */
export function refuseUntracedKeys(states: readonly TableState[], { all }: Survey): void {
  const { name, memory } = states.find((state) => state.memory.untraced) ?? {};
  if (memory === undefined) return;
  const parts = all.filter(({ id, ancestors }) => [id, ...ancestors].includes(memory.id));
  throw new ConnectError(
    `updates of ${name} do not show a changed key, because its replica identity lacks ${memory.untraced}: ` +
      `${run(parts.map(fullIdentity))}, or correct message.key.columns`,
  );
}

/** Changes do not name their partition if the publication reports them under the name of its root. */
export function refuseExcludedPartitions({ names, config }: Capture, { all, captured }: Survey): void {
  const ids = new Set(captured.map(({ definition }) => definition.id));
  const partitions = all.filter(({ ancestors }) => ancestors.some((id) => ids.has(id)));
  // Excluding all partitions of a captured table only keeps them from having topics of their own.
  const mixed = new Set(partitions.filter((one) => !names.excludedAs(one)).flatMap(({ ancestors }) => ancestors));
  const partition = partitions.find((one) => one.ancestors.some((id) => mixed.has(id)) && names.excludedAs(one));
  if (partition === undefined) return;
  const fix = `ALTER PUBLICATION ${quoteName(config['publication.name'])} SET (publish_via_partition_root = false)`;
  throw new ConnectError(
    `${fullName(partition)} is excluded, but its rows are captured under the name of its partitioned table: ` +
      `remove the entry, or select the other partitions by their names and run ${fix}`,
  );
}

/** Yields what loses nothing, or what the owner of the publication has left out by name. */
export function* coverageWarnings(capture: Capture, { all, publication, captured }: Survey): Generator<Warning> {
  const { names, config } = capture;
  for (const { pattern, setting } of names.unmatched)
    yield {
      id: `unmatched:${pattern}`,
      message: `${pattern} in ${setting} matches no table yet; views and foreign tables have no changes`,
      steps: [manual(`Correct ${setting}, unless the table is created later.`)],
    };
  const hasUpdates = publication?.hasUpdates && config['snapshot.mode'] !== 'initial_only';
  const complete = all.filter((table) => hasUpdates && table.published && !table.hasOnlyInserts);
  for (const table of harmedTables(complete, all))
    yield {
      id: `identity:${fullName(table)}`,
      message: `because of the publication ${config['publication.name']}, ${harmOf([table], [table])}`,
      steps: [
        table.hasIdentity ? manual('Use a replica identity without generated columns.') : sql(fullIdentity(table)),
      ],
    };
  for (const table of captured)
    for (const { name } of missingColumns(capture, table).filter(({ isGenerated }) => !isGenerated)) {
      const column = `${fullName(table.definition)}.${name}`;
      yield {
        id: `column:${column}`,
        message: `the column ${column} is not captured, because the publication leaves it out`,
        steps: [manual(`Add the column to the publication, or add ${column} to column.exclude.list.`)],
      };
    }
}
