import { ConnectError } from '../../api/errors.ts';
import { problemOf } from '../../data/values.ts';
import type { Capture } from './capture.ts';
import type { Tuple } from './pgoutput.ts';
import type { Roster } from './roster.ts';
import { nameFilter } from './settings.ts';

/** Obeys a new row of Debezium's signal table. An invalid signal stays in the log, so it must not fail the task. */
export function obeySignal({ log }: Capture, roster: Roster, [id, type, data]: Tuple): void {
  const problem = problemOf(() => {
    if (type !== 'execute-snapshot' && type !== 'stop-snapshot')
      throw new ConnectError('its type must be execute-snapshot or stop-snapshot');
    const all = type === 'stop-snapshot' ? ['.*'] : [];
    const { 'data-collections': patterns = all, type: _, ...rest } = JSON.parse(data ?? '{}') ?? {};
    if (Object.keys(rest).length > 0) throw new ConnectError(`${Object.keys(rest).join(', ')} is not supported`);
    if (!Array.isArray(patterns) || patterns.length === 0)
      throw new ConnectError('data-collections must be an array of regular expressions');
    const unquoted = patterns.map((pattern) => String(pattern).replaceAll('"', ''));
    const matches = nameFilter(unquoted, []);
    const states = roster.states.filter(({ name }) => matches(name));
    if (states.length === 0) throw new ConnectError('data-collections matches no captured table');
    for (const state of states) {
      if (type === 'execute-snapshot') state.requestSnapshot();
      // Sinks would take the rows that a cancelled repair has not written for stale ones.
      else if (state.isPending && !state.isInRepair) state.cancelSnapshot();
    }
    log.info({ signal: id, type, tables: states.map(({ name }) => name) }, 'received a signal');
  });
  if (problem !== undefined) log.warn({ signal: id }, `a signal is ignored: ${problem}`);
}
