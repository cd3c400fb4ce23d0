import type { TopicPartition } from '@naru/client';
import { ConnectError, RetriableError } from '../../../api/errors.ts';
import { type Claim, FencedError, type Grant, type KeyedContext, type KeyedHost } from '../../../api/keyed-sink.ts';
import type { TopicOffset } from '../../../api/record.ts';
import type { RepairStep } from '../../../api/warnings.ts';
import { Copies, type CopyScope, type Growth } from './copies.ts';
import type { InternalTable } from './internal-table.ts';
import { Migrations } from './migrations.ts';
import { PartitionLocks } from './partition-locks.ts';
import { fixedSchema } from './rows.ts';
import type { Session } from './session.ts';
import { type Config, keepsCopies } from './settings.ts';
import { StaleRows } from './stale-rows.ts';
import type { TableGuard } from './tables.ts';
import { UnnotedCopies } from './unnoted-copies.ts';
import { Writers } from './writers.ts';

type OwnTable = Pick<InternalTable<never>, 'quoted' | 'definition' | 'exists' | 'ensure'>;

/** Rejects the writes of a replaced task: with the sink's own tables where it has them, and otherwise with locks. */
export class Fence {
  guard: TableGuard;
  /** Only for a sink that keeps copies and has all its tables. */
  staleRows: StaleRows | undefined;
  /** Whether the tables came late, so that other connectors may not have noted their copies yet. */
  hasLateTables = false;
  /** What gives the sink the tables that it lacks. */
  steps: readonly RepairStep[] | undefined;
  readonly #scope: CopyScope;
  readonly #copies: Copies | undefined;
  readonly #locks: PartitionLocks;
  /** The tables that are not in use. */
  readonly #lacking: Set<OwnTable>;
  /** Those of them that the sink leaves to others to create. */
  #awaited: OwnTable[] = [];
  #usesLocks = false;
  readonly #unnoted = new UnnotedCopies();

  /** The session must be connected. */
  constructor({ config, log }: KeyedContext<Config>, host: KeyedHost, session: Session) {
    const schema = fixedSchema(config, session.database.dialect);
    const writers = new Writers(session, schema, host.group);
    this.#scope = { config, log, host, session, writers, schema };
    this.#copies = keepsCopies(config) ? new Copies(this.#scope) : undefined;
    this.#locks = new PartitionLocks(session, host);
    this.#lacking = new Set(this.#copies ? [writers.table, this.#copies.table] : [writers.table]);
    this.guard = {
      inspect: (row) => this.#copies && this.#unnoted.add(row),
      beforeChange: ({ record: { origin } }) => this.#writers?.check(origin) ?? host.confirm([origin]),
    };
  }

  isRepairing(topic: string): boolean {
    return Boolean(this.staleRows && this.#writers?.topics.get(topic)?.isRepairing);
  }

  /** The predecessor may have used either method, so each claim waits for its locks and looks for the tables. */
  async claim(
    claims: readonly Claim[],
    onRepairOffset: (claim: Claim) => Promise<unknown>,
  ): Promise<Grant[] | undefined> {
    const { config, host, writers } = this.#scope;
    const lockError = await this.#locks.drain(claims);
    const tableError = this.#lacking.size > 0 ? await this.#openTables(claims.some(({ repair }) => repair)) : undefined;
    // The table of `exactly.once` also rejects late and repeated records.
    const isExact = config['exactly.once'];
    this.#usesLocks = !lockError && !isExact;
    if (this.#writers === undefined) {
      if (lockError && !isExact)
        throw new ConnectError(
          `the database cannot reject the late writes of a replaced task (${lockError.message}): let the role take ` +
            'locks, set fencing.enabled=true to use a table instead, or accept such writes with fencing.enabled=false',
        );
      const error = isExact ? this.#copies && tableError : tableError;
      if (error) await host.warnOfNoFence(error.message, this.steps!);
      return undefined;
    }
    const grants: Grant[] = [];
    for (const claim of claims) {
      const grant = await writers.claim({ ...claim, repair: this.staleRows && claim.repair }, () =>
        onRepairOffset(claim),
      );
      grants.push(this.#lacking.size === 0 ? grant : { offset: grant.offset });
    }
    if (this.staleRows && (this.hasLateTables || !config['auto.create']))
      for (const topic of new Set(claims.map((one) => one.topic))) await this.#unnoted.store(topic, this.#copies!);
    return grants;
  }

  /** Asks for new claims if a table has appeared. The repairs of other connectors must learn where this one writes. */
  async checkClaims(partitions: readonly TopicPartition[]): Promise<void> {
    const isUnclaimed = partitions.some(({ topic }) => this.#writers?.topics.has(topic) === false);
    if (isUnclaimed || (await this.hasNewTable())) throw new FencedError(partitions);
  }

  async hasNewTable(): Promise<boolean> {
    return this.#awaited[0]?.exists() ?? false;
  }

  /** Runs the transaction of a batch. `work` returns the offsets that it has reached. */
  advance(ends: readonly TopicOffset[], work: () => Promise<readonly TopicOffset[]>): Promise<unknown> {
    if (this.#writers) return this.#writers.advance(ends, work);
    return this.#usesLocks ? this.#locks.transaction(ends, work) : this.#scope.session.transaction(work);
  }

  async count(growth: readonly Growth[]): Promise<void> {
    await this.#copies?.count(growth);
  }

  get #writers(): Writers | undefined {
    const { writers } = this.#scope;
    return this.#lacking.has(writers.table) ? undefined : writers;
  }

  /** Returns the error if the role may not create or use a table. */
  async #openTables(hasRepair: boolean): Promise<Error | undefined> {
    const { config, session, schema, writers, log } = this.#scope;
    const publication = await session.database.publicationOfNewTables?.(schema);
    // A repair cannot do without the tables.
    const mayCreate = config['fencing.enabled'] ?? ((config['auto.create'] || hasRepair) && publication === undefined);
    let failure: Error | undefined;
    this.#awaited = [];
    try {
      for (const table of this.#lacking) {
        const exists = await table.exists();
        this.hasLateTables ||= !exists && (!config['auto.create'] || publication !== undefined);
        if (exists || mayCreate) {
          await table.ensure();
          this.#lacking.delete(table);
        } else this.#awaited.push(table);
      }
    } catch (error) {
      if (error instanceof RetriableError) throw error;
      failure = error as Error;
    }
    if (this.#copies && this.#lacking.size === 0) {
      this.staleRows = new StaleRows(this.#scope, this.#copies);
      this.guard = new Migrations(this.#scope, this.#copies, this.staleRows);
      // Earlier claims have ignored the repairs.
      writers.topics.clear();
    }
    if (this.#awaited.length > 0 && this.steps === undefined)
      log.info({ publication }, 'the sink creates no tables of its own here, unless you set fencing.enabled=true');
    this.steps = this.#lacking.size > 0 ? await this.#stepsFor(publication, failure !== undefined) : undefined;
    return failure;
  }

  async #stepsFor(publication: string | undefined, isRefused: boolean): Promise<RepairStep[]> {
    const { dialect, select } = this.#scope.session.database;
    const tables = [...this.#lacking];
    const definitions = tables.map(({ definition }) => definition);
    const text = `On each subscriber of the publication ${publication}, run: ${definitions.join('; ')}`;
    const first: RepairStep[] = publication === undefined ? [] : [{ kind: 'manual', text }];
    if (!isRefused) return [...first, { kind: 'setting', text: 'fencing.enabled=true' }];
    const user = dialect.currentUser && String(await select(dialect.currentUser));
    const grants = user ? tables.map(({ quoted }) => `GRANT SELECT, INSERT, UPDATE ON ${quoted} TO ${user}`) : [];
    return [...first, ...[...definitions, ...grants].map((sql) => ({ kind: 'sql', text: sql }) as const)];
  }
}
