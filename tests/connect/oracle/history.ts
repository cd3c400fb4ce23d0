// Generates the life of one table as SQL. It has no model of the rows, because the server compares them.
import { type Catalog, type ColumnType, commonType, drawType } from './column-types.ts';
import { Draws, type Steps } from './draws.ts';
import { marker, Pipeline } from './pipeline.ts';

export const rounds = 6;
/** The id of a row that another writer has put into the copy. */
export const foreignId = 999_999_999;

export interface Column {
  name: string;
  kind: ColumnType;
  isRequired: boolean;
  hasDefault?: boolean;
  isSecret?: boolean;
  /** The type of the transform's result. */
  output?: string;
}

/** The statements of one of several sessions, or a pause in which the source can poll. */
export type Step = readonly [session: number, sql: string] | 'pause';

/** With these features, a connector may be unable to keep the copy equal, and an error is a right outcome. */
const obstacles = `limits schemaless misnamed cast parse-time other-types shared-copy debezium-sink keyless repeated-ids
  row-security lost-secret incompatible`.split(/\s+/);

const removals = ['truncate', 'truncate-partition', 'drop-partition', 'recreate'];

export class History {
  readonly draws: Draws;
  readonly pipeline: Pipeline;
  /** The steps of each round. Those of round 0 run before the connectors start. */
  readonly steps: Step[][] = Array.from({ length: rounds }, () => []);
  /** The table at the end of each round in which it exists. */
  readonly states: { readonly name: string; readonly key: string[]; readonly columns: Column[] }[] = [];
  readonly #catalog: Catalog;
  readonly #columns: Column[] = [];
  readonly #key = ['id'];
  readonly #firstName: string;
  #name: string;
  #vault = 'vault';
  #serial = 0;
  #isMigrated = false;

  constructor(seed: number, catalog: Catalog, without: readonly string[] = []) {
    // An error ends what a history can show, so every third has no obstacle.
    const draws = new Draws(seed, seed % 3 === 0 ? [...without, ...obstacles] : without);
    this.draws = draws;
    this.#catalog = catalog;
    this.pipeline = new Pipeline(draws, catalog);
    this.#drawTable();
    this.#firstName = draws.has('korean') ? '주문' : `t${seed}`;
    this.#name = this.#firstName;
    const first = draws.draw('late', this.pipeline.mode ? 0 : 0.15) ? 1 + draws.below(rounds - 1) : 0;
    // A snapshot after DDL would repair the faults of the changes before it.
    const ddlShare = draws.pick([0, 0.1, 0.3]);
    for (const [i, round] of this.steps.entries()) {
      if (i === 0 && draws.has('own-copy')) round.push([0, this.#createCopy()]);
      if (i === first) round.push(this.#transaction([this.#create(), this.#insert(draws.has('long') ? 1_200 : 6)]));
      for (let count = i > 0 && i >= first ? draws.below(4) : 0; count > 0; count--) {
        const step = () => draws.choose(draws.chance(ddlShare) ? this.#migrations() : this.#changes());
        if (draws.has('writers') && draws.chance(0.4)) round.push(...this.#overlap());
        else round.push(this.#transaction(Array.from({ length: 1 + draws.below(3) }, step)));
      }
      if (i === rounds - 1 && !this.pipeline.mode && draws.chance(0.25))
        round.push(this.#transaction([draws.choose(this.#endings())]));
      const columns = [...this.#columns, ...this.#stamp()].map((one) => ({ ...one }));
      if (i >= first) this.states[i] = { name: this.#name, key: [...this.#key], columns };
    }
  }

  get mayStop(): boolean {
    const { draws } = this;
    const isChecked = draws.has('Protobuf', 'JsonSchema') && !draws.has('any-schema');
    // Polling cannot know the zone of such a time.
    const hasLocalTime = this.states.some(({ columns }) =>
      columns.some(({ kind }) => /^(timestamp$|datetime)/.test(kind.type)),
    );
    return (
      draws.has(...obstacles) ||
      (this.#isMigrated && isChecked) ||
      // A sink that creates no tables cannot tell whose rows a repair would delete.
      (draws.has('own-copy') && !draws.has('polling') && (this.#isMigrated || draws.has(...removals))) ||
      (draws.has('polling') && draws.has('seoul') && hasLocalTime)
    );
  }

  /** The name with which the table is created. */
  get table(): string {
    return this.#catalog.isMysql ? this.#firstName : `public.${this.#firstName}`;
  }

  get copy(): string {
    return `copy${this.#catalog.isMysql ? '_' : '.'}${this.#firstName}`;
  }

  /** The only topic, unless the source chooses the names. */
  get topic(): string | undefined {
    if (this.draws.has('korean', 'whole-schema')) return undefined;
    return `${this.pipeline.name}.${this.pipeline.mode ? this.#firstName : this.table}`;
  }

  #drawTable(): void {
    const { draws } = this;
    const { mode, transform, hasSecret } = this.pipeline;
    draws.draw('limits', 0.35);
    draws.draw('writers', mode ? 0.8 : 0.3);
    draws.draw('eager', 0.3);
    draws.draw('backlog', 0.2);
    draws.draw('seoul', this.#catalog.isMysql ? 0.25 : 0.5);
    if (mode?.startsWith('timestamp')) draws.draw('local-stamps', 0.3);
    if (!mode) {
      draws.draw('korean', 0.1);
      if (!draws.draw('partitioned', 0.25) && !draws.draw('keyless', 0.15)) draws.draw('deferrable', 0.15);
      draws.draw('full', draws.has('deferrable') ? 1 : draws.has('keyless') ? 0.6 : 0.3);
      if (draws.draw('composite', 0.4)) this.#key.push('line');
      if (!draws.has('korean', 'whole-schema')) draws.draw('spread', 0.25);
      draws.draw('long', 0.03);
    }
    for (let i = 0; i < 3; i++) this.#newColumn().hasDefault = draws.chance(0.25);
    if (transform)
      this.#columns.push({ name: 't', kind: transform.input, isRequired: false, output: transform.output });
    if (!hasSecret) return;
    const value = (n: string): string => `concat('${marker}-${draws.seed}-', ${n})`;
    const kind = { type: 'varchar(40)', category: 'S', value, constant: "''" } as const;
    this.#columns.push({ name: 'secret', kind, isRequired: false, isSecret: true });
  }

  #transaction(statements: readonly (string | undefined)[]): Step {
    return [0, ['BEGIN', ...statements.filter(Boolean), 'COMMIT'].join('; ')];
  }

  /** Several sessions write different rows, and commit in another order. */
  #overlap(): Step[] {
    const open = Array.from({ length: 2 + this.draws.below(3) }, (_, i) => i + 1);
    const steps = open.map((session): Step => {
      const isUpdate = this.pipeline.mode !== 'incrementing' && this.draws.chance(0.3);
      const own = this.pipeline.mode ? `id = ${session}` : `abs(id) % 5 = ${session}`;
      return [session, `BEGIN; ${isUpdate ? this.#update(own) : this.#insert(2)}`];
    });
    while (open.length > 0) {
      steps.push([open.splice(this.draws.below(open.length), 1)[0] as number, 'COMMIT']);
      if (open.length === 1) steps.push('pause');
    }
    return steps;
  }

  /** Polling reads new rows, and changed ones if it has a timestamp. */
  #changes(): Steps<string> {
    const { draws } = this;
    const table = this.#name;
    const some = `abs(id) % 3 = ${draws.below(3)} AND abs(id) % 1000 < 20`;
    const polled = {
      insert: () => this.#insert(1 + draws.below(4)),
      update: this.pipeline.mode !== 'incrementing' && (() => this.#update(some)),
      // In MySQL, DDL ends the transaction that a savepoint needs.
      rollback:
        !this.#catalog.isMysql && (() => `SAVEPOINT s; ${this.#insert(1)}; DELETE FROM ${table}; ROLLBACK TO s`),
    };
    if (this.pipeline.mode) return polled;
    return {
      ...polled,
      delete: () => `DELETE FROM ${table} WHERE ${some} AND line = 'a'`,
      'change-key': () => `UPDATE ${table} SET id = -id WHERE ${some}`,
      'shift-keys':
        draws.has('deferrable') &&
        (() => `UPDATE ${table} SET id = ${draws.pick(['id + sign(id)', 'sign(id) * (abs(id) # 1)'])}`),
      truncate: draws.chance(0.3) && (() => `TRUNCATE ${table}; ${this.#insert(5)}`),
    };
  }

  /** Polling gets only the migrations that change no value. */
  #migrations(): Steps<string> {
    this.#isMigrated = true;
    const { draws } = this;
    const column = draws.pick(this.#columns.filter(({ output }) => !output));
    const { name, kind, isSecret } = column;
    const alter = `ALTER TABLE ${this.#name}`;
    const changed = (change: Partial<Column>): Column => Object.assign(column, change);
    const added = (change: Partial<Column>): Column => Object.assign(this.#newColumn(), change);
    const unnamed = (sql: string): string => {
      if (isSecret) draws.features.add('lost-secret');
      return sql;
    };
    const polled = {
      add: () => `${alter} ADD ${this.#define(added({ isRequired: false }))}`,
      drop:
        this.#columns.length > 3 &&
        (() => unnamed(`${alter} DROP ${this.#columns.splice(this.#columns.indexOf(column), 1)[0]?.name}`)),
      widen:
        kind.wider !== undefined &&
        !(this.pipeline.mode && /real|timestamp/.test(kind.type)) &&
        (() => {
          if (kind.breaksSchema && draws.has('Avro') && !draws.has('any-schema')) draws.features.add('incompatible');
          changed({ kind: commonType(this.#catalog, kind.wider as string) });
          if (!this.#catalog.isMysql) return `${alter} ALTER ${name} TYPE ${kind.wider}`;
          return `${alter} MODIFY ${this.#define(changed({ hasDefault: false }))}`;
        }),
    };
    if (this.pipeline.mode) return polled;
    return {
      ...polled,
      'add-default': () => {
        const one = added({ hasDefault: true });
        return `${alter} ADD ${this.#define(one)}${draws.pick(['', `; ${alter} ALTER ${one.name} DROP DEFAULT`])}`;
      },
      'add-serial': () =>
        `${alter} ADD ${added({ kind: commonType(this.#catalog, 'int'), isRequired: true }).name} serial`,
      rename: () => unnamed(`${alter} RENAME ${name} TO ${changed({ name: `c${++this.#serial}` }).name}`),
      replace:
        (!isSecret || name === 'secret') &&
        (() =>
          unnamed(`${alter} DROP ${name}, ADD ${this.#define(changed({ isRequired: false, hasDefault: false }))}`)),
      recompute: () => `${alter} ALTER ${name} TYPE ${kind.type} USING ${this.#value(column, 'abs(id)')}`,
      require: () => `UPDATE ${this.#name} SET ${name} = ${kind.constant} WHERE ${name} IS NULL;
        ${alter} ALTER ${changed({ isRequired: true }).name} SET NOT NULL`,
      relax: () => `${alter} ALTER ${changed({ isRequired: false }).name} DROP NOT NULL`,
      'rename-table':
        draws.has('whole-schema') &&
        (() => {
          this.#name = `${this.#firstName}_${++this.#serial}`;
          const vault = this.#vault;
          if (!draws.has('exclude-table')) return `${alter} RENAME TO ${this.#name}`;
          this.#vault = `safe_${this.#serial}`;
          draws.features.add('lost-secret');
          return `${alter} RENAME TO ${this.#name}; ALTER TABLE ${vault} RENAME TO ${this.#vault}`;
        }),
    };
  }

  #endings(): Steps<string> {
    const { draws } = this;
    const [table, high, late] = [this.#name, `${this.#firstName}_high`, `${this.#firstName}_late`];
    const isPartitioned = draws.has('partitioned');
    return {
      'rename-key':
        draws.has('composite') &&
        (() => {
          this.#key[1] = 'pos';
          this.#isMigrated = true;
          if (draws.has('Avro') && !draws.has('any-schema')) draws.features.add('incompatible');
          return `DELETE FROM ${table} WHERE line = 'a'; ALTER TABLE ${table} RENAME line TO pos`;
        }),
      'drop-partition': isPartitioned && (() => `DROP TABLE ${high}`),
      'truncate-partition': isPartitioned && (() => `TRUNCATE ${high}`),
      attach:
        isPartitioned &&
        (() => `CREATE TABLE ${late} (LIKE ${table} INCLUDING ALL); ${this.#insert(3, late, 1e7)};
          ALTER TABLE ${table} ATTACH PARTITION ${late} DEFAULT`),
      recreate:
        !draws.has('lost-secret', 'exclude-table') &&
        draws.chance(0.3) &&
        (() => `DROP TABLE ${table}; ${this.#create()}; ${this.#insert(2)}`),
    };
  }

  /** The columns that the connectors or the statements refer to. */
  #fixedColumns(): string {
    if (!this.pipeline.mode) return 'id int, line text';
    const stamp = this.#stamp().map((one) => `${this.#define(one)} DEFAULT current_timestamp(6)`);
    return ['id serial', 'batch int NOT NULL', ...stamp].join();
  }

  #stamp(): Column[] {
    if (!this.pipeline.mode?.startsWith('timestamp')) return [];
    const [zoned, local] = this.#catalog.isMysql ? ['timestamp(6)', 'datetime(6)'] : ['timestamptz', 'timestamp'];
    const kind = { ...commonType(this.#catalog, 'date'), type: this.draws.has('local-stamps') ? local : zoned };
    return [{ name: 'stamp', kind, isRequired: true }];
  }

  #primaryKey(): string {
    return this.draws.has('keyless') ? '' : `, PRIMARY KEY (${this.#key})`;
  }

  #create(): string {
    const { draws } = this;
    const table = this.#name;
    const parts = draws.has('partitioned') ? { low: '(MINVALUE) TO (0)', high: '(0) TO (10000000)' } : {};
    const by = draws.has('partitioned') ? 'PARTITION BY RANGE (id)' : '';
    const partitionsOf = (parent: string, prefix: string): string[] =>
      Object.entries(parts).map(
        ([part, range]) => `CREATE TABLE ${prefix}_${part} PARTITION OF ${parent} FOR VALUES FROM ${range}`,
      );
    const names = [table, ...Object.keys(parts).map((part) => `${this.#firstName}_${part}`)];
    const large = this.#columns.filter(({ kind }) => kind.isLarge);
    const policy = `ALTER TABLE ${table} ENABLE ROW LEVEL SECURITY; CREATE POLICY even ON ${table} USING (id % 2 = 0)`;
    return [
      `CREATE TABLE ${table} (${this.#fixedColumns()}, ${this.#columns.map(this.#define)}${this.#primaryKey()}
        ${draws.has('deferrable') ? 'DEFERRABLE' : ''}) ${by}`,
      ...large.map(({ name }) => `ALTER TABLE ${table} ALTER ${name} SET STORAGE EXTERNAL`),
      ...partitionsOf(table, this.#firstName),
      ...(draws.has('full') ? names.map((name) => `ALTER TABLE ${name} REPLICA IDENTITY FULL`) : []),
      ...(draws.has('row-security') ? [policy, `GRANT SELECT ON ${table} TO PUBLIC`] : []),
      ...(draws.has('exclude-table')
        ? [`CREATE TABLE vault (id serial PRIMARY KEY, v text) ${by}`, ...partitionsOf('vault', 'vault')]
        : []),
    ].join('; ');
  }

  #createCopy(): string {
    const { draws } = this;
    const columns = this.#columns.map(({ name, kind: { type, others = [] } }) => {
      return `${name} ${(draws.has('other-types') && draws.pick([type, ...others])) || type}`;
    });
    const create = `CREATE TABLE ${this.copy} (${this.#fixedColumns()}, ${columns}${this.#primaryKey()})`;
    const required = this.pipeline.mode ? 'batch' : 'line';
    const foreign = `INSERT INTO ${this.copy} (id, ${required}) VALUES (${foreignId}, '0')`;
    return draws.has('shared-copy') ? `${create}; ${foreign}` : create;
  }

  /** The ids of different inserts are far apart, so that no change of keys violates the constraint. */
  #insert(rows: number, table = this.#name, firstId = 2_000 * ++this.#serial): string {
    const names = this.#columns.map(({ name }) => name);
    const values = (n: string): string[] => this.#columns.map((column) => this.#value(column, n));
    if (this.pipeline.mode) {
      const tuples = Array.from({ length: rows }, (_, i) => `(${this.#serial >> 1}, ${values(String(i))})`);
      return `INSERT INTO ${table} (batch, ${names}) VALUES ${tuples}`;
    }
    const hidden = `; INSERT INTO ${this.#vault} (v) VALUES ('${marker}-${this.draws.seed}-')`;
    return `INSERT INTO ${table} (id, line, ${names})
      SELECT ${firstId} + i / ${this.#key.length}, chr(97 + i % 2), ${values('i')}
      FROM generate_series(0, ${rows - 1}) i${this.draws.has('exclude-table') ? hidden : ''}`;
  }

  #update(condition: string): string {
    const column = this.draws.pick(this.#columns);
    const stamp = this.pipeline.mode ? ', stamp = current_timestamp(6)' : '';
    return `UPDATE ${this.#name} SET ${column.name} = ${this.#value(column, 'abs(id)')}${stamp} WHERE ${condition}`;
  }

  #value({ kind, isRequired }: Column, variable: string): string {
    const n = `(${variable} + ${this.draws.below(1_000)})`;
    const value = this.#catalog.isMysql ? kind.value(n) : `(${kind.value(n)})::${kind.type}`;
    return isRequired ? value : `CASE WHEN ${n} % 5 > 0 THEN ${value} END`;
  }

  #newColumn(): Column {
    const kind = drawType(this.draws, this.#catalog);
    const column = { name: `c${++this.#serial}`, kind, isRequired: this.draws.chance(0.4) };
    this.#columns.push(column);
    return column;
  }

  /** MySQL has no defaults for many types, and refuses those that are out of range. */
  readonly #define = ({ name, kind, isRequired, hasDefault }: Column): string => {
    const preset = hasDefault && !this.#catalog.isMysql ? ` DEFAULT ${kind.constant}` : '';
    return `${name} ${kind.type} ${isRequired ? 'NOT NULL' : 'NULL'}${preset}`;
  };
}
