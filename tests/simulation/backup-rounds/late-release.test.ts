import { afterEach, expect, test, vi } from 'vitest';
import { Participant } from '../../../services/broker/src/backup/participant.ts';
import { backupWorld, topic } from './backup-world.ts';

const { join, release } = Participant.prototype;

afterEach(() => void vi.restoreAllMocks());

test.each([
  ['is repeated', { isRepeated: true, isLate: false }],
  ['is repeated after the report was freed', { isRepeated: true, isLate: true }],
  ['first arrives after the report was freed', { isRepeated: false, isLate: true }],
])('a point has all records if the release of its cut %s', async (_, { isRepeated, isLate }) => {
  const { run, sim, client, enable, point, values } = await backupWorld();
  const admin = client.admin();
  await run(admin.deleteTopics([topic]).orThrow());
  await sim.runFor(3_000);
  // The topic is created during the round, because a report that lacks a new partition means that it is empty.
  const create = async (): Promise<void> => {
    await admin.createTopics([{ name: topic, partitions: 1, replicationFactor: 3 }]).orThrow();
    await client.producer().send({ topic, value: '7' });
  };
  let created: Promise<void> | undefined;
  vi.spyOn(Participant.prototype, 'join').mockImplementation(async function (this: Participant, request) {
    created ??= create();
    await created;
    return join.call(this, request);
  });
  vi.spyOn(Participant.prototype, 'release').mockImplementation(function (this: Participant, request) {
    const { round, attempt } = request;
    if (attempt === 1 && isRepeated) release.call(this, request);
    if (attempt === 1 && isLate) void join.call(this, { round, keepsAll: false, kept: [] });
    return release.call(this, request);
  });
  await enable();
  expect(await point()).toMatchObject({ round: 1, kind: 'scheduled', partitions: [{ topic, endOffset: 1 }] });
  expect(await values()).toEqual([7]);
});
