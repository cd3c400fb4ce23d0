import { createHash } from 'node:crypto';
import type pg from 'pg';
import type { SourceContext } from '../../api/connector.ts';
import type { Config } from './settings.ts';

/** The default of Debezium, and of releases up to 0.9.1. */
const sharedName = 'debezium';

export const slotStem = (prefix: string): string => `naru_${prefix.toLowerCase().replace(/\W/g, '_').slice(0, 48)}_`;

/** The slots of all databases of a server share their names, and connectors can share a prefix. */
export async function slotNameOf(context: SourceContext<Config>, client: pg.Client): Promise<string> {
  const { config, connector, offsets, log } = context;
  const prefix = config['topic.prefix'];
  const offset = offsets.get({ server: prefix });
  const chosen = config['slot.name'] ?? offset?.__slot?.toString() ?? (offset?.__history ? sharedName : undefined);
  if (chosen !== undefined) return chosen;
  const identity = JSON.stringify([connector, prefix, config['database.dbname']]);
  const derived = slotStem(prefix) + createHash('sha256').update(identity).digest('hex').slice(0, 8);
  const sql = 'SELECT slot_name AS name, active FROM pg_replication_slots WHERE database = current_database()';
  const { rows } = await client.query<{ name: string; active: boolean }>(sql);
  if (rows.some(({ name }) => name === derived)) return derived;
  if (offset !== undefined) return sharedName;
  if (rows.some(({ name, active }) => name === sharedName && !active))
    log.warn(
      { slot: derived },
      `the idle slot ${sharedName} retains the log: drop it unless another connector needs it`,
    );
  return derived;
}
