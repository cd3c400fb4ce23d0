// Lives with neighbouring seeds share a database and its connectors, whose idle work would cost more than the lives.
import { Dice } from '../../schema-registry/oracle/dice.ts';
import { Copy, formats, type Layout } from './copy.ts';
import { Life } from './life.ts';
import { CopyFailure, settle } from './operator.ts';
import type { Site } from './site.ts';

const livesPerDatabase = Number(process.env.NARU_LIVES_PER_DATABASE ?? 5);

export const databaseOf = (seed: number): number => Math.ceil(seed / livesPerDatabase);

export interface Outcome extends Pick<Database, 'seeds' | 'repairs' | 'failure'> {
  readonly features: readonly string[];
  readonly migrations: readonly string[];
}

export class Database {
  readonly seeds: readonly number[];
  readonly layout: Layout;
  /** The choices of the user. */
  readonly features: Set<string> = new Set();
  /** The reports whose steps the operator has run. */
  readonly repairs: string[] = [];
  failure: { readonly kind: CopyFailure['kind'] | 'error'; readonly message: string } | undefined;
  copy!: Copy;
  readonly #without: readonly string[];
  #lives: Life[] = [];

  /** `without` lists features that are left out, which helps to find the cause of a failure. */
  constructor(seeds: readonly number[], without: readonly string[]) {
    const number = databaseOf(seeds[0] as number);
    const dice = new Dice(`database ${number}`);
    this.seeds = seeds;
    this.#without = without;
    const shares = {
      mysql: 0.35,
      spread: 0.4,
      'two-tasks': 0.25,
      // Twelve consecutive databases upgrade each format once.
      upgrade: number % 3 === 0 ? 1 : 0,
      placeholders: 0.5,
      'publish-all': 0.4,
      'failover-slot': 0.7,
    };
    for (const [feature, share] of Object.entries(shares))
      if (dice.chance(share) && !without.includes(feature)) this.features.add(feature);
    const offered = this.features.has('mysql') ? (number % 2 === 0 ? 'generated-keys' : 'required-keys') : 'pooler';
    // The earlier release supports none of these, so its databases are the plain ones.
    const hosting = number % 3 === 0 || without.includes(offered) ? undefined : offered;
    if (hosting) this.features.add(hosting);
    this.layout = {
      hosting,
      name: `db${number}`,
      format: formats[number % formats.length] as Layout['format'],
      product: this.features.has('mysql') ? 'MySQL' : 'PostgreSQL',
      partitions: this.features.has('spread') ? 3 : 1,
    };
  }

  /** Runs a part of the lives unless one has failed. The other databases of the site continue after a failure. */
  async live(phase: string, work: (database: Database) => Promise<unknown>): Promise<void> {
    if (this.failure !== undefined) return;
    this.copy.journal.push(`-- ${new Date().toISOString()} ${phase}`);
    await work(this).catch((error: Error) => {
      this.failure = {
        kind: error instanceof CopyFailure ? error.kind : 'error',
        message: `${phase}: ${error.message}`,
      };
    });
  }

  async create(site: Site): Promise<void> {
    this.copy = await Copy.create(site, this.layout);
    const publishesAll = this.features.has('publish-all');
    if (publishesAll)
      await this.copy.run('CREATE PUBLICATION dbz_publication FOR ALL TABLES WITH (publish_via_partition_root)');
    this.#lives = this.seeds.map((seed) => new Life(seed, this.copy, { without: this.#without, publishesAll }));
    for (const life of this.#lives) await life.create();
  }

  startConnectors(): Promise<void> {
    const { features } = this;
    return this.copy.start(
      {
        'slot.failover': String(features.has('failover-slot')),
        'table.exclude.list': '.*_part[01]',
        ...(features.has('placeholders') && { 'unavailable.value.reread': 'needed' }),
      },
      { 'tasks.max': features.has('two-tasks') ? 2 : 1 },
    );
  }

  async play(transactions: number, migrationShare = 0): Promise<void> {
    for (let i = 0; i < transactions; i++) for (const life of this.#lives) await life.play(migrationShare);
  }

  async check(): Promise<void> {
    this.repairs.push(...(await settle(this.copy)));
    if (this.layout.hosting === 'pooler') await this.copy.site.checkPool();
  }

  end(): Outcome {
    const { seeds, repairs, failure, layout } = this;
    const migrations = this.#lives.flatMap((life) => life.migrations);
    this.copy.keepJournal();
    return { seeds, migrations, repairs, failure, features: [layout.name, layout.format, ...this.features] };
  }
}
