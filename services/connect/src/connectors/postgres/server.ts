// What a task learns about its server when it starts.
import type pg from 'pg';
import type { TaskContext } from '../../api/connector.ts';
import { ConnectError } from '../../api/errors.ts';
import { isRefusal } from './client.ts';
import { parseLsn } from './pgoutput.ts';

export interface History {
  /** The system identifier, which standby servers and physical backups share with their primary. */
  readonly system: string;
  /** The timelines from the first to the current one, with the positions at which they began. */
  readonly timelines: readonly { readonly id: number; readonly startLsn: number }[];
  /** The time at which the server was started. */
  readonly started: string;
}

/** Ends the replication session that it is given. */
export async function readHistory(client: pg.Client): Promise<History> {
  try {
    const [{ systemid: system, timeline }] = (await client.query('IDENTIFY_SYSTEM')).rows;
    const [{ started }] = (await client.query('SELECT pg_postmaster_start_time()::text AS started')).rows;
    // The first timeline has no history file, and an administrator may have removed that of a later one.
    const file =
      Number(timeline) > 1 &&
      (await client.query(`TIMELINE_HISTORY ${Number(timeline)}`).catch((error) => {
        if (!isRefusal(error)) throw error;
      }));
    // Each line has a timeline and the position at which the next one has left it.
    const lines = [...String(file ? file.rows[0].content : '').matchAll(/^\s*(\d+)\s+([\dA-F]+\/[\dA-F]+)/gm)];
    const ids = [...lines.map(([, id]) => Number(id)), Number(timeline)];
    return { system, started, timelines: ids.map((id, i) => ({ id, startLsn: parseLsn(lines[i - 1]?.[2] ?? '0/0') })) };
  } finally {
    await client.end();
  }
}

export async function checkServer(client: pg.Client, log: TaskContext<unknown>['log']): Promise<void> {
  const sql = `
    SELECT current_setting('wal_level') AS level, current_setting('max_slot_wal_keep_size') AS size,
      current_setting('rds.logical_replication', true) IS NOT NULL AS "isRds",
      current_setting('synchronous_standby_names') AS standbys`;
  const [{ level, size, isRds, standbys }] = (await client.query(sql)).rows;
  const fix = isRds
    ? 'set rds.logical_replication to 1 in the parameter group'
    : 'run ALTER SYSTEM SET wal_level = logical';
  if (level !== 'logical') throw new ConnectError(`wal_level is ${level}: ${fix}, and restart PostgreSQL`);
  if (standbys.includes('*'))
    log.warn({}, 'commits can wait for this connector, because synchronous_standby_names has *: name the standbys');
  if (size === '-1')
    log.warn({}, "set PostgreSQL's max_slot_wal_keep_size, or the slot can fill its disk while the connector is down");
}
