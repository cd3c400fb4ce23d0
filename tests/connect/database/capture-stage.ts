import { afterEach, expect } from 'vitest';
import { PostgresServer } from './postgres-server.ts';
import { type Json, json, Stage } from './stage.ts';

/** Sets up a suite of capture tests, and returns their vocabulary. */
export function captureStage(version?: number) {
  const stage = new Stage(() => PostgresServer.start(version));
  const query = (sql: string, values?: unknown[]): Promise<Json[]> => stage.database.query(sql, values);

  /** The connector, its slot, its publication and its table have the same name. */
  const configOf = (name: string, settings: Record<string, string> = {}): Record<string, string> => ({
    ...stage.database.captureSettings,
    'connector.class': 'PostgresSource',
    'topic.prefix': 'db',
    'slot.name': name,
    'publication.name': name,
    'publication.autocreate.mode': 'filtered',
    'table.include.list': `public.${name}`,
    ...settings,
  });
  const capture = (name: string, settings?: Record<string, string>) =>
    stage.start({ name, ...configOf(name, settings) });
  const create = (name: string, type = 'text') =>
    query(`CREATE TABLE ${name} (id int PRIMARY KEY, v ${type}); INSERT INTO ${name} VALUES (1)`);
  const events = async (name: string, count: number): Promise<Json[]> =>
    (await stage.read(`db.public.${name}`, count)).map(({ key, value }) => ({ key: json(key), ...json(value) }));
  /** Each event as its operation and its key. A tombstone has a dash. */
  const summary = async (name: string, count: number): Promise<string> =>
    (await events(name, count)).map(({ op = '-', key }) => op + key.id).join(' ');

  /** Polls in one session, because a login costs far more than the query. */
  async function untilSlot(name: string, condition: string): Promise<void> {
    const sql = `SELECT FROM pg_replication_slots WHERE slot_name = '${name}' AND ${condition}`;
    const session = await stage.database.connect();
    await stage.until(async () => (await session.query(sql)).rows.length > 0).finally(() => session.end());
  }

  /** Writes to the log outside of all captured tables, and waits until the connector has confirmed that position. */
  async function untilConfirmed(name: string): Promise<void> {
    await untilSlot(name, 'confirmed_flush_lsn IS NOT NULL');
    const [{ lsn }] = await query("SELECT pg_logical_emit_message(true, 'test', '') AS lsn");
    await untilSlot(name, `confirmed_flush_lsn >= '${lsn}'`);
  }

  async function captureAndStop(name: string, settings?: Record<string, string>): Promise<void> {
    await capture(name, settings);
    await untilConfirmed(name);
    await stage.stopTasks();
    await untilSlot(name, 'NOT active');
  }

  afterEach(() => expect(stage.worker?.logs() ?? '').not.toContain('pass-of-naru'));

  return { stage, query, configOf, capture, create, events, summary, untilSlot, untilConfirmed, captureAndStop };
}
