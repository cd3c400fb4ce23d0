// A database, its two connectors with the settings of the manual, and its copy.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type pg from 'pg';
import type { Settings } from '../harness/worker-process.ts';
import { readTables, type Table } from './catalog.ts';
import { differenceOf } from './comparison.ts';
import { sessionIn } from './sessions.ts';
import { checkout, type Site } from './site.ts';
import type { Hosting, Target, TargetProduct } from './targets.ts';
import { isRefusal } from './writes.ts';

export const formats = ['Json', 'Avro', 'Protobuf', 'JsonSchema'] as const;
export const roles = ['capture', 'sink'] as const;
export type Role = (typeof roles)[number];

export interface Layout {
  /** Names the database, the slot, the topics and the place of the copy. */
  readonly name: string;
  readonly format: (typeof formats)[number];
  readonly product: TargetProduct;
  readonly hosting?: Hosting | undefined;
  readonly partitions: number;
}

/** A table whose only row shows that the changes before its update have been captured. */
export const pulse = 'naru_pulse';
export const heartbeatMs = 2_000;

/** Returns the example of a page without the settings that `replaced` matches. */
function exampleOf(code: string, page: string, replaced: RegExp): Settings {
  const text = readFileSync(join(code, 'docs/connect', page), 'utf8');
  const lines = /```properties\n(.*?)\n```/s.exec(text)?.[1]?.split('\n') ?? [];
  return Object.fromEntries(lines.filter((line) => !replaced.test(line)).map((line) => line.split('=')));
}

export class Copy {
  readonly site: Site;
  readonly layout: Layout;
  readonly target: Target;
  readonly session: () => Promise<pg.Client>;
  /** The statements, faults and repairs so far. */
  readonly journal: string[] = [];
  readonly #settings: Record<Role, Settings> = { capture: {}, sink: {} };
  #upgradeXid = 0;

  private constructor(site: Site, layout: Layout, target: Target) {
    this.site = site;
    this.layout = layout;
    this.target = target;
    this.session = sessionIn(() => site.source, layout.name);
  }

  static async create(site: Site, layout: Layout): Promise<Copy> {
    await site.source.query(`CREATE DATABASE ${layout.name} STRATEGY FILE_COPY`);
    const copy = new Copy(site, layout, await site.createTarget(layout.product, layout.name, layout.hosting));
    await copy.run(`CREATE TABLE ${pulse} (id int PRIMARY KEY, beat int); INSERT INTO ${pulse} VALUES (1, 0)`);
    return copy;
  }

  connector(role: Role): string {
    return `${this.layout.name}-${role}`;
  }

  /** Creates the connectors as the manual of the running release says, for all tables and with shorter intervals. */
  async start(capture: Settings = {}, sink: Settings = {}): Promise<void> {
    const { name, format, partitions } = this.layout;
    const { code, registryUrl, source } = this.site;
    const converters = (suffix: string, value: string): Settings =>
      Object.fromEntries(['key', 'value'].map((part) => [`${part}.converter${suffix}`, value]));
    const common = {
      ...converters('', `${format}Converter`),
      ...(format !== 'Json' && converters('.schema.registry.url', registryUrl)),
      'errors.restart.delay.max.ms': 4_000,
      'errors.retry.delay.max.ms': 4_000,
    };
    await this.configure('capture', {
      ...exampleOf(code, 'postgresql.md', /^(name|table.include.list)=/),
      ...common,
      ...(format !== 'Json' && code === checkout && converters('.subject.compatibility', 'NONE')),
      ...(format === 'Protobuf' && code === checkout && { 'value.converter.wrapper.for.arrays': 'true' }),
      ...source.captureSettings,
      'database.dbname': name,
      'topic.prefix': name,
      'slot.name': name,
      'publish.via.partition.root': 'true',
      'topic.creation.default.partitions': partitions,
      'topic.creation.default.replication.factor': 1,
      'heartbeat.interval.ms': heartbeatMs,
      ...capture,
    });
    await this.configure('sink', {
      ...exampleOf(code, 'sql.md', /^(name|topics)=/),
      ...common,
      ...this.target.settings,
      'topics.regex': `${name}[.].*`,
      'table.name.format': `\${source.table}`,
      ...sink,
    });
  }

  configure(role: Role, changes: Settings): Promise<void> {
    return this.site.worker.putConnector(this.connector(role), Object.assign(this.#settings[role], changes));
  }

  async run(sql: string): Promise<void> {
    await (await this.session()).query(sql);
    this.journal.push(`${sql};`);
  }

  /** Runs generated statements within a transaction, and returns false if the database refuses their values. */
  async attempt(sql: string): Promise<boolean> {
    const session = await this.session();
    try {
      await session.query(`SAVEPOINT attempt; ${sql}; RELEASE attempt`);
      this.journal.push(`${sql};`);
      return true;
    } catch (error) {
      await session.query('ROLLBACK TO attempt');
      if (isRefusal(error)) return false;
      throw new Error(`the application's statement has failed: ${sql}: ${error}`);
    }
  }

  async transaction(work: () => Promise<void>, schema = 'public'): Promise<void> {
    await this.run(`BEGIN; SET CONSTRAINTS ALL IMMEDIATE; SET LOCAL search_path = ${schema}`);
    await work().finally(() => this.run('COMMIT'));
  }

  /** Notes that an earlier release has captured the transactions so far. */
  async noteEarlierRelease(): Promise<void> {
    const { rows } = await (await this.session()).query('SELECT pg_current_xact_id() AS xid');
    this.#upgradeXid = Number(rows[0].xid);
  }

  /** Writes the journal beside the logs of the servers, if those are kept. */
  keepJournal(): void {
    const { NARU_TEST_LOGS: directory } = process.env;
    if (!directory) return;
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, `${this.layout.name}.sql`), `${this.journal.join('\n')}\n`);
  }

  /** Returns the differences of the given tables, by default of all. */
  async differences(tables?: readonly Table[]): Promise<Map<Table, string>> {
    const session = await this.session();
    const found = new Map<Table, string>();
    for (const table of tables ?? (await readTables(session))) {
      const difference = await differenceOf(session, table, this.target, this.#upgradeXid);
      if (difference !== undefined) found.set(table, difference);
    }
    return found;
  }
}
