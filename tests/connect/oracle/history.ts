// Generates the life of one table as SQL. It has no model of the rows, because the server compares them.
import { SeededRandom } from '@naru/runtime/simulated';

export const rounds = 6;

interface Type {
  /** Returns an expression for the value that belongs to the integer expression `n`. */
  readonly value: (n: string) => string;
  readonly wider?: string;
  /** Whether Avro cannot read the old type as the wider one. */
  readonly breaksSchema?: boolean;
  readonly isLarge?: boolean;
}

const repeated = (item: (n: string) => string, count: number): Type => ({
  value: (n) => `array_fill(${item(n)}, ARRAY[1 + ${n} % 2 * ${count}])`,
  isLarge: true,
});

const types: Readonly<Record<string, Type>> = {
  boolean: { value: (n) => `${n} % 2 = 0` },
  int: { value: (n) => n, wider: 'bigint' },
  bigint: { value: (n) => `9007199254740993 + ${n}`, wider: 'numeric(30,4)', breaksSchema: true },
  'numeric(10,2)': { value: (n) => `${n} / 7.0`, wider: 'numeric(30,4)', breaksSchema: true },
  'numeric(30,4)': { value: (n) => `${n} / 7.0` },
  real: { value: (n) => `${n} / 7.0`, wider: 'float8' },
  float8: { value: (n) => `${n} / 7.0` },
  date: { value: (n) => `date '1987-05-01' + ${n} % 999`, wider: 'timestamp' },
  timestamp: {
    value: (n) => `timestamp '1988-05-07' + ${n} * interval '61.000001 s'`,
    wider: 'timestamptz',
    breaksSchema: true,
  },
  timestamptz: { value: (n) => `timestamptz '1988-10-08' + ${n} * interval '61.000001 s'` },
  'varchar(20)': { value: (n) => `E'값''\\\\\\t' || ${n}`, wider: 'text' },
  text: { value: (n) => `repeat(md5(${n}::text), 1 + ${n} % 2 * 70)`, isLarge: true },
  bytea: { value: (n) => `repeat(md5(${n}::text), 1 + ${n} % 2 * 70)::bytea`, isLarge: true },
  'int[]': repeated((n) => n, 550),
  'numeric(12,2)[]': repeated((n) => `${n} / 7.0`, 280),
};

interface Column {
  name: string;
  type: string;
  isRequired: boolean;
}

/** After these, the events cannot make the copy equal, and a report is the right outcome. */
const unfollowable = ['rename-key', 'drop-partition', 'truncate-partition', 'recreate', 'truncate-spread'];

export class History {
  readonly seed: number;
  readonly name: string;
  readonly table: string;
  /** The transactions of each round. Those of round 0 run before the connector starts. */
  readonly transactions: string[][] = Array.from({ length: rounds }, () => []);
  /** The properties of the table and the kinds of its statements. */
  readonly features: Set<string> = new Set();
  readonly #random: SeededRandom;
  readonly #without: readonly string[];
  readonly #columns: Column[] = [];
  #serial = 0;

  /** `without` lists features that are left out, which helps to find the cause of a difference. */
  constructor(seed: number, schema: string, without: readonly string[]) {
    this.seed = seed;
    this.#random = new SeededRandom(`history ${seed}`);
    this.#without = without;
    const hangul = String(seed).replace(/\d/g, (digit) => '영일이삼사오육칠팔구'.charAt(Number(digit)));
    this.name = this.#draw('korean', 0.15) ? `${hangul}표` : `h${seed}t`;
    this.table = `${schema}.${this.name}`;
    if (!this.#draw('partitioned', 0.2)) this.#draw('deferrable', 0.15);
    this.#draw('full', this.features.has('deferrable') ? 1 : 0.3);
    this.#draw('composite', 0.4);
    if (!this.features.has('korean')) this.#draw('spread', 0.15);
    const first = this.#draw('late', 0.25) ? 1 + this.#random.nextInt(rounds - 1) : 0;
    const rows = this.#draw('long', 0.03) ? 1_200 : 6;
    for (let i = 0; i < 3; i++) this.#newColumn();
    this.transactions[first]?.push(`${this.#create()}; ${this.#insert(rows)}`);
    // A snapshot after DDL would repair the faults of the changes before it.
    const ddlShare = this.#pick([0, 0.1, 0.3]);
    for (const round of this.transactions.slice(Math.max(first, 1)))
      for (let count = this.#random.nextInt(4); count > 0; count--) {
        const steps = Array.from({ length: 1 + this.#random.nextInt(3) }, () => this.#step(ddlShare));
        round.push(steps.join('; '));
      }
    if (this.#random.chance(0.15)) this.transactions.at(-1)?.push(this.#choose(this.#endings()));
  }

  get mayBeReported(): boolean {
    return unfollowable.some((feature) => this.features.has(feature));
  }

  #step(ddlShare: number): string {
    return this.#choose(this.#random.chance(ddlShare) ? this.#migrations() : this.#changes());
  }

  #choose(steps: Readonly<Record<string, false | (() => string)>>): string {
    const possible = Object.entries(steps).filter(([name, step]) => step && !this.#without.includes(name));
    const [name, step] = this.#pick(possible) ?? [];
    if (!name || !step) return '';
    this.features.add(name);
    return step();
  }

  #changes(): Record<string, false | (() => string)> {
    const { table, features } = this;
    const column = this.#pick(this.#columns);
    const some = `abs(id) % 3 = ${this.#random.nextInt(3)} AND abs(id) % 1000 < 20`;
    return {
      insert: () => this.#insert(1 + this.#random.nextInt(4)),
      update: () => `UPDATE ${table} SET ${column.name} = ${this.#value(column, 'abs(id)')} WHERE ${some}`,
      delete: () => `DELETE FROM ${table} WHERE ${some} AND line = 'a'`,
      rollback: () => `SAVEPOINT s; DELETE FROM ${table}; ROLLBACK TO s`,
      'change-key': () => `UPDATE ${table} SET id = -id WHERE ${some}`,
      'shift-keys':
        features.has('deferrable') &&
        (() => `UPDATE ${table} SET id = ${this.#pick(['id + sign(id)', 'sign(id) * (abs(id) # 1)'])}`),
      truncate: !features.has('spread') && this.#random.chance(0.2) && (() => `TRUNCATE ${table}; ${this.#insert(5)}`),
    };
  }

  #migrations(): Record<string, false | (() => string)> {
    const column = this.#pick(this.#columns);
    const { name, type } = column;
    const { wider, breaksSchema } = types[type] as Type;
    const alter = `ALTER TABLE ${this.table}`;
    const constant = (one: Column): string => this.#value({ ...one, isRequired: true }, '0');
    const changed = (change: Partial<Column>): Column => Object.assign(column, change);
    return {
      add: () => `${alter} ADD ${this.#define(Object.assign(this.#newColumn(), { isRequired: false }))}`,
      'add-default': () => {
        const added = this.#newColumn();
        const end = this.#pick(['', `; ${alter} ALTER ${added.name} DROP DEFAULT`]);
        return `${alter} ADD ${this.#define(added)} DEFAULT ${constant(added)}${end}`;
      },
      'add-serial': () =>
        `${alter} ADD ${Object.assign(this.#newColumn(), { type: 'int', isRequired: true }).name} serial`,
      rename: () => `${alter} RENAME ${name} TO ${changed({ name: `c${++this.#serial}` }).name}`,
      replace: () => `${alter} DROP ${name}, ADD ${this.#define(changed({ isRequired: false }))}`,
      drop:
        this.#columns.length > 1 &&
        (() => `${alter} DROP ${this.#columns.splice(this.#columns.indexOf(column), 1)[0]?.name}`),
      widen:
        wider !== undefined &&
        (() => {
          if (breaksSchema) this.features.add('incompatible');
          return `${alter} ALTER ${name} TYPE ${changed({ type: wider }).type}`;
        }),
      recompute: () => `${alter} ALTER ${name} TYPE ${type} USING ${this.#value(column, 'abs(id)')}`,
      require: () => `UPDATE ${this.table} SET ${name} = ${constant(column)} WHERE ${name} IS NULL;
        ${alter} ALTER ${changed({ isRequired: true }).name} SET NOT NULL`,
      relax: () => `${alter} ALTER ${changed({ isRequired: false }).name} DROP NOT NULL`,
    };
  }

  #endings(): Record<string, false | (() => string)> {
    const { table, features } = this;
    const isPartitioned = features.has('partitioned');
    const late = `${table}_late`;
    return {
      'rename-key':
        features.has('composite') &&
        !features.has('korean') &&
        (() => `DELETE FROM ${table} WHERE line = 'a'; ALTER TABLE ${table} RENAME line TO pos`),
      'drop-partition': isPartitioned && (() => `DROP TABLE ${table}_high`),
      'truncate-partition': isPartitioned && (() => `TRUNCATE ${table}_high`),
      attach:
        isPartitioned &&
        (() => `CREATE TABLE ${late} (LIKE ${table} INCLUDING ALL); ${this.#insert(3, late, 1e7)};
          ALTER TABLE ${table} ATTACH PARTITION ${late} DEFAULT`),
      recreate: this.#random.chance(0.2) && (() => `DROP TABLE ${table}; ${this.#create()}; ${this.#insert(2)}`),
      'truncate-spread': features.has('spread') && (() => `TRUNCATE ${table}; ${this.#insert(30)}`),
    };
  }

  #create(): string {
    const { table, features } = this;
    const key = `(${features.has('composite') ? 'id, line' : 'id'}) ${features.has('deferrable') ? 'DEFERRABLE' : ''}`;
    const parts = features.has('partitioned') ? { low: '(MINVALUE) TO (0)', high: '(0) TO (10000000)' } : {};
    const names = [table, ...Object.keys(parts).map((part) => `${table}_${part}`)];
    const large = this.#columns.filter(({ type }) => types[type]?.isLarge);
    return [
      `CREATE TABLE ${table} (id int, line text, ${this.#columns.map(this.#define)}, PRIMARY KEY ${key})
        ${names.length > 1 ? 'PARTITION BY RANGE (id)' : ''}`,
      ...large.map(({ name }) => `ALTER TABLE ${table} ALTER ${name} SET STORAGE EXTERNAL`),
      ...Object.values(parts).map(
        (range, i) => `CREATE TABLE ${names[i + 1]} PARTITION OF ${table} FOR VALUES FROM ${range}`,
      ),
      ...(features.has('full') ? names.map((name) => `ALTER TABLE ${name} REPLICA IDENTITY FULL`) : []),
    ].join('; ');
  }

  /** The ids of different inserts are far apart, so that no change of keys violates the constraint. */
  #insert(rows: number, table = this.table, firstId = 2_000 * ++this.#serial): string {
    const id = `${firstId} + i / ${this.features.has('composite') ? 2 : 1}`;
    const values = this.#columns.map((column) => this.#value(column, 'i'));
    return `INSERT INTO ${table} (id, line, ${this.#columns.map(({ name }) => name)})
      SELECT ${id}, chr(97 + i % 2), ${values} FROM generate_series(0, ${rows - 1}) i`;
  }

  #value({ type, isRequired }: Column, variable: string): string {
    const n = `(${variable} + ${this.#random.nextInt(1_000)})`;
    const value = `(${types[type]?.value(n)})::${type}`;
    return isRequired ? value : `CASE WHEN ${n} % 5 > 0 THEN ${value} END`;
  }

  #newColumn(): Column {
    const allowsLarge = !this.features.has('long');
    const names = Object.keys(types).filter((name) => !name.endsWith('[]') || !this.#without.includes('arrays'));
    const type = this.#pick(names.filter((name) => allowsLarge || !types[name]?.isLarge));
    const column = { name: `c${++this.#serial}`, type, isRequired: this.#random.chance(0.4) };
    this.#columns.push(column);
    return column;
  }

  #define({ name, type, isRequired }: Column): string {
    return `${name} ${type}${isRequired ? ' NOT NULL' : ''}`;
  }

  #draw(feature: string, probability: number): boolean {
    if (this.#random.chance(probability) && !this.#without.includes(feature)) this.features.add(feature);
    return this.features.has(feature);
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#random.nextInt(Math.max(1, items.length))] as T;
  }
}
