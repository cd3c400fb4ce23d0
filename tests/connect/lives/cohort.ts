// Lives with neighbouring seeds share a site and its faults, which cost far more than a life.
import { setTimeout as delay } from 'node:timers/promises';
import { checkOutRelease } from '../../compatibility/release-code.ts';
import { releases } from '../../compatibility/releases.ts';
import { waitUntil } from '../../harness/wait.ts';
import { Dice } from '../../schema-registry/oracle/dice.ts';
import type { ServerProcess } from '../harness/server-process.ts';
import { heartbeatMs } from './copy.ts';
import { Database, databaseOf, type Outcome } from './database.ts';
import { checkout, Site } from './site.ts';

const databasesPerCohort = 10;
const migrationShare = 0.12;

/** A seed has the faults of its cohort also when it runs alone. */
export const cohortOf = (seed: number): number => Math.ceil(databaseOf(seed) / databasesPerCohort);

interface Stage {
  readonly site: Site;
  readonly dice: Dice;
  /** Runs a part of all lives at the same time. */
  each(work: (database: Database) => Promise<unknown>): Promise<unknown>;
}

const write = (database: Database): Promise<void> => database.play(4);
const migrate = (database: Database): Promise<void> => database.play(4, migrationShare);

async function crash(server: ServerProcess, meanwhile?: () => Promise<unknown>): Promise<void> {
  await server.kill();
  await meanwhile?.();
  await server.start();
}

const faults: Readonly<Record<string, (stage: Stage) => Promise<unknown>>> = {
  async kill({ site, dice, each }) {
    await each(migrate);
    // The kill can fall into the repairs that follow the migrations.
    await delay(dice.nextInt(heartbeatMs));
    await each(write);
    const server = dice.pick([site.source, site.target]);
    await crash(dice.pick(site.workers), () => crash(server).then(() => each(migrate)));
  },
  async suspend({ site, dice, each }) {
    await each(write);
    // A repair after a migration would hide a late write.
    await site.suspend(dice.nextInt(2), () => each((database) => database.play(8)));
    await delay(heartbeatMs);
  },
  async failover({ site, dice, each }) {
    const lost = (): Promise<void> => each(write).then(() => delay(2 * heartbeatMs));
    await site.failOver(() => each(migrate), dice.chance(0.5) ? lost : undefined);
    // The new log passes the stored positions before the connectors see it.
    await each((database) => database.play(8));
    await each(({ copy }) => copy.configure('capture', { 'database.port': site.source.port }));
  },
};

/** The earlier release sees only writes. The migrations fall between its end and the start of the current code. */
async function runEarlierRelease({ site, each }: Stage): Promise<void> {
  await site.startWorkers(checkOutRelease(releases['0.4.0']), 1);
  await each(async (database) => {
    if (!database.features.has('upgrade')) return;
    await database.startConnectors();
    await delay(2 * heartbeatMs);
    await write(database);
    await database.copy.noteEarlierRelease();
    // That release cannot copy every table, so the first check follows the upgrade.
    await waitUntil(async () => (await database.copy.differences()).size === 0, 5 * heartbeatMs, 1_000);
    await write(database);
    await database.copy.noteEarlierRelease();
  });
  await site.worker.stop();
  await each(async (database) => database.features.has('upgrade') && migrate(database));
}

/** Runs lives of one cohort, and compares each copy after each fault. `without` lists faults and features of lives. */
export async function runCohort(seeds: readonly number[], without: readonly string[] = []): Promise<Outcome[]> {
  const cohort = cohortOf(seeds[0] as number);
  const databases = [...Map.groupBy(seeds, databaseOf).values()].map((some) => new Database(some, without));
  await using site = new Site();
  await site.start();
  for (const database of databases) await database.create(site);
  const stageOf = (phase: string): Stage => ({
    site,
    dice: new Dice(`${phase} ${cohort}`),
    each: (work) => Promise.all(databases.map((database) => database.live(phase, work))),
  });
  if (databases.some(({ features }) => features.has('upgrade'))) await runEarlierRelease(stageOf('upgrade'));
  await site.startWorkers(checkout, 2);
  const { dice, each } = stageOf('start');
  await each(async (database) => {
    if (!database.features.has('upgrade')) await database.startConnectors();
    await migrate(database);
    await database.check();
    await database.play(8, migrationShare);
    await database.check();
  });
  for (const [name, fault] of dice.shuffled(Object.entries(faults))) {
    if (without.includes(name) || databases.every(({ failure }) => failure)) continue;
    await fault(stageOf(name));
    await stageOf(`after ${name}`).each((database) => database.check());
  }
  await stageOf('end').each((database) => write(database).then(() => database.check()));
  return databases.map((database) => database.end());
}
