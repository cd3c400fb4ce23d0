import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { apis } from '@naru/kafka-protocol';
import { expect, test } from 'vitest';
import { stateKinds } from '../../../services/broker/src/memory/sizes.ts';
import { batchOf, commit, produce } from '../../harness/aged/requests.ts';
import { chunks, inParallel, patienceMs, Retriable, retry } from '../../harness/aged/wire.ts';
import { mebibyte, range } from '../../harness/expensive-requests.ts';
import { runTool } from '../../harness/processes.ts';
import { Application } from '../application.ts';
import { clientId, type Growth, nameOf, Stage, topic } from './stage.ts';
import { followers, growths } from './table.ts';

const patiently = { timeout: patienceMs, interval: 1_000 };
const isExtra = (name: string): boolean => name.startsWith(topic);

/** A refusal must be retriable, and is not repeated. Returns the number of the next step. */
async function run(stage: Stage, growth: Growth, from: number, to: number, isDone = () => false): Promise<number> {
  let next = from;
  await inParallel(to - from, growth.width ?? 8, async () => {
    try {
      if (!isDone()) await growth.step(stage, next++);
    } catch (error) {
      if (!(error instanceof Retriable)) throw error;
    }
  });
  return next;
}

/** Some refusals reach no client as an error, so the broker's counter decides. The client then keeps asking. */
async function growUntilRefused(stage: Stage, growth: Growth, knownRefusals = 0): Promise<number> {
  let isRefused = false;
  let scrape: ReturnType<Stage['budget']> | undefined;
  const check = async (): Promise<boolean> => {
    // Scrapes must not pile up on a slow broker.
    scrape ??= stage.budget().finally(() => {
      scrape = undefined;
    });
    if ((await scrape).refusals > knownRefusals) isRefused = true;
    return isRefused;
  };
  using _ = setInterval(() => check().catch(() => {}), 2_000);
  const steps = await run(stage, growth, 0, growth.steps, () => isRefused);
  await expect.poll(check, { ...patiently, message: 'is refused' }).toBe(growth.kinds.length > 0);
  return await run(stage, growth, steps, Math.min(growth.steps, Math.ceil(1.3 * steps)));
}

async function measure(stage: Stage) {
  // The budget counts the metadata twice a second.
  await sleep(1_000);
  return { heapBytes: await stage.heapBytes(), ...(await stage.budget()) };
}

/** Admitted state can take its memory later, as share partitions do when they load. */
async function measureWhenSteady(stage: Stage) {
  let [before, after] = [await measure(stage), await measure(stage)];
  while (after.heapBytes > before.heapBytes + mebibyte / 4) [before, after] = [after, await measure(stage)];
  return after;
}

async function checkDoctor({ bootstrapServers }: Stage, { kinds }: Growth): Promise<void> {
  const doctor = async () =>
    (await runTool('naru', ['doctor', '--json', '--bootstrap-server', bootstrapServers])).stdout;
  const cause = `largest state is (${kinds.map((kind) => stateKinds[kind]).join('|')}) with`;
  const finding = new RegExp(`${cause}[^;]*${clientId}.*delete unused state`, 'is');
  await expect.poll(doctor, { timeout: 60_000, interval: 3_000 }).toMatch(finding);
}

/** Partitions cost more once they have records, and only those give the backup work. */
async function writeEverywhere({ client, wire }: Stage): Promise<void> {
  const names = (await client.admin().listTopics()).map(({ name }) => name).filter(isExtra);
  await inParallel(names.length, 4, (i) => retry(() => produce(wire, names[i] as string, batchOf(['value']))));
}

async function checkConsole(stage: Stage, mayBeRefused = false): Promise<void> {
  const unlessRefused = (error: Error) =>
    mayBeRefused && error.message.includes('no room for the console') ? error : Promise.reject(error);
  for (const view of ['overview', 'topics?sizes=true', 'groups?lag=true'])
    await expect.poll(() => stage.get(`console/api/${view}`).catch(unlessRefused), patiently).toBeDefined();
}

async function checkBackgroundWork(stage: Stage, isOverfull: boolean): Promise<void> {
  const admin = stage.client.admin();
  const url = `file://${join(stage.broker.directory, '../backup')}`;
  // On a busy machine, the broker's check of the store and the console's requests can time out.
  await expect.poll(() => admin.enableBackup({ url }), patiently).toBeDefined();
  await expect.poll(async () => (await admin.describeBackup())?.lastPoint, patiently).toBeDefined();
  await checkConsole(stage, isOverfull);
  await stage.get('metrics');
  await admin.disableBackup();
}

/** Removes nothing but the kinds of state that the doctor may have named. */
async function cure(stage: Stage, growth: Growth, steps: number): Promise<void> {
  await stage.stopClient();
  await growth.cure?.(stage, steps);
  if (growth.kinds.some((kind) => ['groups', 'members', 'share-partitions'].includes(kind))) {
    await retry(async () => {
      const { groups } = await stage.kafka(apis.listGroups, 3, {});
      for (const groupsNames of chunks(groups.map(({ groupId }) => groupId).filter(isExtra), 20))
        await stage.kafka(apis.deleteGroups, 2, { groupsNames });
    });
  }
  if (!growth.kinds.includes('partitions')) return;
  const admin = stage.client.admin();
  const names = (await admin.listTopics()).map(({ name }) => name).filter(isExtra);
  await admin.deleteTopics(names, { timeoutMs: patienceMs }).orThrow();
}

/** The same client asks for more than a full broker would give even to a new one. */
async function checkRefusalEnds(stage: Stage, heapBytes: number): Promise<void> {
  await expect.poll(async () => (await measure(stage)).share, patiently).toBeLessThan(0.68);
  const offsets = { topics: ['application'], partitions: range(3), metadata: nameOf(0, 4_000) };
  await inParallel(Math.ceil((0.04 * heapBytes) / 12_000), 8, (i) =>
    retry(() => commit(stage.wire, `later-${i}`, offsets)),
  );
}

test.for(growths.map((growth) => [growth.name, growth] as const))(
  'growth of %s',
  { timeout: 900_000 },
  async ([name, growth]) => {
    const { heapMiB = 80, kinds } = growth;
    const limitBytes = heapMiB * mebibyte;
    await using stage = await Stage.prepare(heapMiB, growth.settings);
    await using application = new Application(stage, 2_000);
    await stage.cluster.start();
    await stage.survive(async () => {
      await stage.createTopics([topic], growth.partitions ?? 50);
      await application.start();
      await growth.prepare?.(stage);
      const before = await measure(stage);
      const steps = await growUntilRefused(stage, growth);
      const after = await measureWhenSteady(stage);
      const [grown, charged] = [after.heapBytes - before.heapBytes, after.chargedBytes - before.chargedBytes];
      const sizes = [before.heapBytes, grown, charged].map((bytes) => (bytes / mebibyte).toFixed(1));
      console.error(`${name}: ${steps} steps, heap ${sizes[0]} + ${sizes[1]} MiB, charged ${sizes[2]} MiB`);
      expect.soft(after.heapBytes / limitBytes, 'the used share of the heap').toBeLessThan(0.87);
      if (kinds.length === 0) expect.soft(grown, 'bounded state').toBeLessThan(15 * mebibyte);
      else {
        expect.soft(grown / charged, 'the heap for each charged byte').toBeLessThan(2);
        if (!growth.exceedsHeap) expect.soft(charged / grown, 'the charge for each byte').toBeLessThan(2);
        await checkDoctor(stage, growth);
      }
      await application.check();

      await stage.restart();
      await retry(() => stage.kafka(apis.listGroups, 3, {}));
      const end = await run(
        stage,
        growth,
        growth.isVolatile ? 0 : steps,
        Math.ceil((growth.isVolatile ? 1 : 1.2) * steps),
      );
      await application.check();
      await application.restart();
      const follower = followers.get(growth);
      const followerSteps = follower && (await growUntilRefused(stage, follower, (await stage.budget()).refusals));
      if (follower) await writeEverywhere(stage);
      await checkBackgroundWork(stage, follower !== undefined);
      if (follower) {
        const share = (await stage.heapBytes()) / limitBytes;
        console.error(`${name}, then ${follower.name}, records and the backup: ${share.toFixed(2)} of the heap`);
        // Partitions alone may take 90 %. From 94 %, no round of the backup begins.
        expect.soft(share, 'the used share with both kinds').toBeLessThan(0.94);
        await cure(stage, follower, followerSteps ?? 0);
      }

      await cure(stage, growth, end);
      if (follower) await checkConsole(stage);
      await checkRefusalEnds(stage, limitBytes);
      await application.check();
    });
  },
);
