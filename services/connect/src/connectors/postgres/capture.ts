import type pg from 'pg';
import type { SourceContext } from '../../api/connector.ts';
import { ConnectError } from '../../api/errors.ts';
import type { SourceRepairs } from '../../api/repairs.ts';
import type { Warnings } from '../../api/warnings.ts';
import { type Definition, readDefinitions } from './catalog.ts';
import { readDefaults } from './defaults.ts';
import { Names } from './names.ts';
import { checkPooler } from './pooler.ts';
import { checkServer, type History, readHistory } from './server.ts';
import { Sessions } from './sessions.ts';
import { type Config, loginOf, settings } from './settings.ts';
import { slotNameOf } from './slot-name.ts';

/** What the snapshot and the stream of one task share. */
export interface Capture extends SourceContext<Config> {
  /** The major version of the server. */
  readonly version: number;
  /** Whether a session that reads the slot can overlook a table that is added to the publication. */
  readonly overlooksNewTables: boolean;
  readonly history: History;
  /** The name of the replication slot. */
  readonly slot: string;
  readonly names: Names;
  readonly repairs: SourceRepairs;
  readonly warnings: Warnings;
  /** Set when a change shows that the catalog should be read before the next heartbeat. */
  isSurveyDue: boolean;
  /** Set once the catalog has had a name that the server cannot convert to UTF-8. */
  hasInvalidNames: boolean;
  /** The tables that other connectors ask this one to publish. Undefined unless it can do that. */
  requestedTables: ReadonlySet<number> | undefined;
  /** The memory that remains for `EarlyRows`. */
  readonly earlyBudget: { bytes: number };
  readonly moneyScale: number;
  readonly heartbeatMs: number;
  /** Runs short queries on the session for the catalog, one caller at a time. */
  withCatalog<T>(work: (client: pg.Client) => Promise<T>): Promise<T>;
  /** Opens a session for long statements, which ends with the task at the latest. */
  connect(options?: { readonly replication: 'database' }): Promise<pg.Client>;
  isSelected: Names['isSelected'];
  /** Returns the current definition of a table, unless it has been dropped. */
  definitionOf(id: number): Promise<Definition | undefined>;
  /** A commit is in the log before other sessions see it. Returns false if that takes too long. */
  untilVisible(xid: number | null): Promise<boolean>;
  /** Warns of a lasting condition, which is found again and again. */
  warnOnce(message: string): void;
}

const visibleMsMax = 10_000;
const earlyBytesMax = 32 * 2 ** 20;
const warningsMax = 10_000;
/** The first minor releases whose decoder notices `ALTER PUBLICATION` despite a transaction that spans it. */
const fixedMinors: Readonly<Record<number, number>> = { 13: 21, 14: 18, 15: 13, 16: 9, 17: 5 };

/** `fail` ends the task. */
export async function openCapture(context: SourceContext<Config>, fail: (error: Error) => void): Promise<Capture> {
  const { config, signal, log, clock } = context;
  const pooled = await checkPooler(loginOf(config), signal);
  if (pooled !== undefined) log.warn({}, pooled);
  const sessions = new Sessions(context, fail);
  const { withCatalog, connect } = sessions;
  const catalog = await sessions.openCatalog();
  const release = Number((await catalog.query('SHOW server_version_num')).rows[0].server_version_num);
  const version = Math.floor(release / 10_000);
  if (version < 13) throw new ConnectError('change capture needs PostgreSQL 13 or later');
  await checkServer(catalog, log);
  const history = await readHistory(await connect({ replication: 'database' }));
  const names = new Names(context, history.system);
  const overlooksNewTables = release % 10_000 < (fixedMinors[version] ?? 0);
  if (overlooksNewTables)
    log.warn({}, 'this minor release of PostgreSQL can omit the changes of a newly published table until its snapshot');
  const warnings = new Set<string>();
  let last = { xid: null as number | null, isVisible: true };
  return {
    ...context,
    repairs: context.repairs as SourceRepairs,
    warnings: context.warnings as Warnings,
    version,
    overlooksNewTables,
    history,
    slot: await slotNameOf(context, catalog),
    names,
    isSurveyDue: false,
    hasInvalidNames: false,
    requestedTables: undefined,
    earlyBudget: { bytes: earlyBytesMax },
    moneyScale: (await readDefaults(catalog)).moneyScale,
    heartbeatMs: config['heartbeat.interval.ms'] || settings['heartbeat.interval.ms'].default,
    withCatalog,
    connect,
    isSelected: (table) => names.isSelected(table),
    definitionOf: async (id) =>
      (await withCatalog((client) => readDefinitions(client, [id], config['publication.name'])))[0],
    async untilVisible(xid) {
      const sql = "SELECT FROM pg_locks WHERE transactionid = $1 AND mode = 'ExclusiveLock'";
      for (const deadlineMs = clock.monotonicMs() + visibleMsMax; xid !== last.xid; ) {
        const isVisible = (await withCatalog((client) => client.query(sql, [xid]))).rowCount === 0;
        if (isVisible || clock.monotonicMs() > deadlineMs) last = { xid, isVisible };
        else await clock.sleep(10);
      }
      return last.isVisible;
    },
    warnOnce(message) {
      if (!warnings.has(message)) log.warn({}, message);
      if (warnings.size >= warningsMax) warnings.clear();
      warnings.add(message);
    },
  };
}
