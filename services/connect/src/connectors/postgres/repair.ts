// A repair belongs to a topic. Transforms can route several tables to one topic, and these are repaired together.
import type { SourceItem } from '../../api/connector.ts';
import type { Capture } from './capture.ts';
import type { Roster } from './roster.ts';
import { skips } from './settings.ts';
import type { CapturedTable } from './table.ts';
import { strongest } from './table-state.ts';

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

/** Repairs the topics whose events the worker has found to be out of order. */
export async function* repairDisorder({ repairs, warnings }: Capture, roster: Roster): AsyncGenerator<SourceItem[]> {
  for (const { id, isDismissed } of (await warnings.list()) as readonly { id: string; isDismissed?: boolean }[]) {
    const [, topic] = /^(?:late|moved):(.*)/.exec(id) ?? [];
    const states = roster.states.filter(({ route }) => route === topic);
    if (isDismissed || states.length === 0) continue;
    for (const state of states) state.invalidate('its events may be out of order');
    yield roster.drain([]);
    await repairs.accept([]);
    await warnings.clear(id);
  }
}

/** Announces a repair at the position of a snapshot, just before the first row of the table. */
export async function* beginRepair(
  capture: Capture,
  roster: Roster,
  table: CapturedTable,
): AsyncGenerator<SourceItem[]> {
  const { topic } = table.state.memory;
  const states = roster.writersOf(topic);
  const cause = strongest(states.filter(({ isInRepair }) => isInRepair).map(({ memory }) => memory.cause));
  // The offsets of tables are not stored atomically, and a crash must not let the repair end without one of them.
  for (const state of states) state.requestRepair(cause);
  yield roster.drain([]);
  const tables = states.map(({ name }) => name);
  // Copies are meant to keep deleted rows if deletes are skipped.
  const isArchive = cause !== undefined && table.hasKey && skips(capture.config, 'd');
  const repair = isArchive ? undefined : await capture.repairs.begin(topic, tables, false, cause);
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
