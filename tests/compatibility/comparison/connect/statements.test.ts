import type { SinkRecord } from '@naru/connect';
import { describe, test } from 'vitest';
import { PostgresServer } from '../../../connect/database/postgres-server.ts';
import { recordOf, serverFor } from '../../../connect/oracle/values-route.ts';
import { Dice } from '../../../schema-registry/oracle/dice.ts';
import { compareReleases, comparisonTimeoutMs, hasOracles, runProbe, seed, size } from '../probe.ts';
import { scalar } from './serde-cases.ts';
import type { History } from './statements.probe.ts';

/** The server records the statements that create, alter or write a table, as a user's triggers would see them. */
const auditSql = `
  DROP SCHEMA public CASCADE; CREATE SCHEMA public;
  CREATE TABLE audit (n serial, statement text DEFAULT current_query());
  CREATE FUNCTION on_write() RETURNS trigger LANGUAGE plpgsql AS
    $$ BEGIN INSERT INTO audit DEFAULT VALUES; RETURN NULL; END $$;
  CREATE FUNCTION on_change() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
    INSERT INTO audit DEFAULT VALUES;
    IF tg_tag = 'CREATE TABLE' THEN
      EXECUTE format('CREATE TRIGGER audit AFTER INSERT OR UPDATE OR DELETE ON %s EXECUTE FUNCTION on_write()',
        (SELECT object_identity FROM pg_event_trigger_ddl_commands() LIMIT 1));
    END IF;
  END $$;
  CREATE EVENT TRIGGER audit ON ddl_command_end WHEN TAG IN ('CREATE TABLE', 'ALTER TABLE')
    EXECUTE FUNCTION on_change()`;

function history(dice: Dice, topic: string, connection: object): History {
  const mode = dice.pick(['none', 'kafka', 'record_key', 'record_key', 'record_value']);
  const settings = {
    'pk.mode': mode,
    'pk.fields': mode === 'record_value' ? 'id' : '',
    'insert.mode': mode === 'none' ? 'insert' : dice.pick(['insert', 'upsert', 'upsert', 'update']),
    'delete.enabled': String(mode === 'record_key'),
    'auto.evolve': String(dice.chance(0.8)),
    'batch.size': dice.pick(['2', '3000']),
    'quote.sql.identifiers': dice.pick(['always', 'never']),
  };
  let offset = 0n;
  // Whether a null precedes the creation of its column depends on the bounds of batches, so each begins with values.
  const record = (types: readonly string[], isFirst: boolean): SinkRecord => {
    const key = { id: dice.nextInt(5) };
    const fields = types.map((type) => [`A ${type}`, !isFirst && dice.chance(0.2) ? null : scalar(dice, type)]);
    const value = !isFirst && dice.chance(0.2) ? null : { ...key, ...Object.fromEntries(fields) };
    return recordOf(topic, { key, value, origin: { topic, partition: 0, offset: offset++ } });
  };
  const batches = [1, 4, 6].map((length) => {
    const types = dice.some(['string', 'long', 'boolean', 'bytes'], 3);
    return Array.from({ length }, (_, i) => record(types, i === 0));
  });
  return {
    name: `${topic} (${Object.values(settings)})`,
    settings: { ...connection, ...settings, 'auto.create': 'true' },
    batches,
  };
}

describe.skipIf(!hasOracles)('statements', { timeout: comparisonTimeoutMs }, () => {
  const postgres = serverFor(() => PostgresServer.start());

  test('each mode of the SQL sink runs the same statements, and leaves the same rows', () => {
    const dice = new Dice(String(seed));
    const histories = Array.from({ length: 15 * size }, (_, i) => history(dice, `t${i}`, postgres().sqlSettings));
    return compareReleases('statements', async (code) => {
      await using resources = new AsyncDisposableStack();
      const session = resources.adopt(await postgres().connect(), (one) => one.end());
      const list = async (text: string): Promise<string> =>
        (await session.query({ text, rowMode: 'array' })).rows.join('; ');
      await session.query(auditSql);
      const observed = { ...(await runProbe(new URL('statements.probe.ts', import.meta.url), code, histories)) };
      for (const [i, { name }] of histories.entries()) {
        observed[`statements of ${name}`] = await list(
          `SELECT statement FROM audit WHERE statement ~ '"t${i}"' ORDER BY n`,
        );
        observed[`rows of ${name}`] = await list(`SELECT t::text FROM t${i} t ORDER BY 1`);
      }
      return observed;
    });
  });
});
