// Connectors share a publication by default, but only its owner can add tables. Another connector asks for a table by
// holding an advisory lock on the ids of the publication and the table, which leaves nothing behind.
import type { Capture } from './capture.ts';

const pollMs = 1_000;
/** How long a connector waits for the owner when it starts. */
export const requestWaitMs = 5 * pollMs;

/** Replaces the requests of this task. */
export async function requestTables(capture: Capture, publicationId: number, ids: readonly number[]): Promise<void> {
  const sql = `SELECT pg_advisory_unlock_all();
    SELECT pg_try_advisory_lock_shared(${publicationId}::oid::int, id::int) FROM unnest('{${ids}}'::oid[]) id`;
  await capture.withCatalog((client) => client.query(sql));
}

/** Keeps `requestedTables` current. Only a role that may replicate and read a table can ask for it. */
export async function watchRequests(capture: Capture): Promise<never> {
  // The locks are read only while a connector with another role is connected.
  const sql = `
    WITH others AS MATERIALIZED (
      SELECT pid, usesysid FROM pg_stat_activity
      WHERE datname = current_database() AND application_name = 'naru-connect' AND usename <> session_user
        AND EXISTS (SELECT FROM pg_roles r WHERE r.oid = usesysid AND rolreplication
          OR rolname = 'rds_replication' AND pg_has_role(usesysid, r.oid, 'USAGE')))
    SELECT DISTINCT objid AS id FROM pg_locks JOIN others USING (pid) JOIN pg_publication b ON b.oid = classid
    WHERE EXISTS (SELECT FROM others) AND locktype = 'advisory' AND objsubid = 2 AND pubname = $1
      AND has_any_column_privilege(usesysid, objid, 'SELECT')`;
  const query = { name: 'requests', text: sql, values: [capture.config['publication.name']] };
  for (; ; await capture.clock.sleep(pollMs)) {
    if (capture.requestedTables === undefined) continue;
    const ids: number[] = (await capture.withCatalog((client) => client.query(query))).rows.map(({ id }) => id);
    capture.isSurveyDue ||= ids.some((id) => !capture.requestedTables?.has(id));
    capture.requestedTables &&= new Set(ids);
  }
}
