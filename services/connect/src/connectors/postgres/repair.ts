// A repair belongs to a topic. Transforms can route several tables to one topic, and these are repaired together.
import type { SourceItem } from '../../api/connector.ts';
import type { Capture } from './capture.ts';
import type { Roster } from './roster.ts';
import type { TableState } from './table-state.ts';

/** Turns the requests of operators into states. The repair of a table that is gone has no rows. */
export async function obeyRequests({ repairs, warnings }: Capture, roster: Roster): Promise<void> {
  if (repairs.requests.some(({ isOfAll }) => isOfAll)) for (const state of roster.states) state.requestRepair();
  for (const { table } of repairs.requests.filter(({ isOfAll }) => !isOfAll)) {
    const topic = roster.topicOf(table);
    if (topic === undefined) continue;
    const writers = roster.writersOf(topic);
    for (const state of writers) state.requestRepair();
    const repair = writers.length === 0 && (await repairs.begin(topic, [table]));
    if (repair) await repairs.end(repair);
    await warnings.clear(`gone:${table}`);
  }
}

/** Announces a repair at the position of a snapshot, just before the first row of the table. */
export async function* beginRepair(capture: Capture, roster: Roster, first: TableState): AsyncGenerator<SourceItem[]> {
  const states = roster.writersOf(first.memory.topic);
  // The offsets of tables are not stored atomically, and a crash must not let the repair end without one of them.
  for (const state of states) state.requestRepair();
  yield roster.drain([]);
  const tables = states.map(({ name }) => name);
  const repair = await capture.repairs.begin(first.memory.topic, tables);
  for (const state of states) state.beginRepair(repair);
  yield roster.drain([]);
}

/** Announces the end of the repairs whose tables have all been read. */
export async function endRepairs({ repairs, log }: Capture, roster: Roster): Promise<void> {
  for (const { memory } of roster.states) {
    const { repair, topic } = memory;
    if (typeof repair !== 'object') continue;
    const states = roster.writersOf(topic);
    if (states.some((state) => state.isPending || state.repair === 'due')) continue;
    await repairs.end(repair);
    for (const state of states) if (state.repair === 'running') state.endRepair();
    log.info({ tables: repair.tables, topic: repair.topic }, 'all rows of a repair are written');
  }
}
