import { SeededRandom } from '@naru/runtime/simulated';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ensureClusterId, ensureTree, prepareClaim, registerBroker, updateRegistration } from './registration.ts';
import { ClusterModel, identityOf, newProcess } from './testing/cluster-model.ts';
import { CoordinatorModel } from './testing/coordinator-model.ts';
import { encodeController } from './znode-codecs.ts';
import { paths, rootPaths } from './znode-paths.ts';

describe('the tree and the cluster id', () => {
  it('are created only once by concurrent brokers, even if responses are lost', async () => {
    const model = new CoordinatorModel();
    const sessions = [model.openSession(), model.openSession()] as const;
    sessions[0].faults.push('lose-answer', 'lose-request');
    await Promise.all(sessions.map((session) => ensureTree(session)));
    for (const path of rootPaths) expect(model.nodes.has(path)).toBe(true);
    const ids = await Promise.all(
      sessions.map((session, index) => ensureClusterId(session, new SeededRandom(`${index}`))),
    );
    expect(ids[0]).toBe(ids[1]);
    expect(await ensureClusterId(model.openSession(), new SeededRandom('late'))).toBe(ids[0]);
  });
});

describe('registration', () => {
  it('returns the czxid of the registration as broker epoch, and writes the directory id with it', async () => {
    const cluster = await ClusterModel.create([]);
    const epoch = await cluster.start(1);
    const { image } = cluster;
    expect(image.brokers.get(1)).toMatchObject({ epoch, directoryId: 'directory-1' });
    expect(image.directories.get(1)).toMatchObject({ directoryId: 'directory-1', since: epoch });
  });

  it('row 10: a restarted broker replaces its old registration immediately, with a new epoch, and the directory keeps its age', async () => {
    const cluster = await ClusterModel.create([]);
    const first = await cluster.start(1);
    const former = cluster.sessions.get(1);
    const second = await cluster.bounce(1);
    expect(second).toBeGreaterThan(first);
    expect(cluster.image.directories.get(1)?.since).toBe(first);
    // Row 26: the expiry of the old session must not remove the new registration.
    if (former !== undefined) cluster.coordinator.expire(former);
    expect(cluster.epoch(1)).toBe(second);
  });

  it('keeps the last location of a broker that is down, without changing the age of its directory', async () => {
    const cluster = await ClusterModel.create([]);
    const first = await cluster.start(1, { rack: 'a' });
    cluster.kill(1);
    await cluster.start(1, { rack: 'b' });
    cluster.kill(1);
    expect(cluster.image.locations.get(1)).toMatchObject({ endpoints: identityOf(1).endpoints, rack: 'b' });
    expect(cluster.image.directories.get(1)?.since).toBe(first);
  });

  it('R7: a new directory starts with the epoch of this registration', async () => {
    const cluster = await ClusterModel.create([]);
    await cluster.start(1);
    cluster.kill(1);
    const epoch = await cluster.start(1, { directoryId: 'a new disk' });
    expect(cluster.image.directories.get(1)).toMatchObject({ directoryId: 'a new disk', since: epoch });
  });

  it('rejects the id of a running broker with another directory, and names that broker', async () => {
    const cluster = await ClusterModel.create([1]);
    const before = cluster.epoch(1);
    await expect(cluster.start(1, { directoryId: 'elsewhere' })).rejects.toMatchObject({
      code: 'broker-id-taken',
      message: expect.stringContaining('host-1:9092'),
    });
    expect(cluster.epoch(1)).toBe(before);
  });

  it.each(['lose-answer', 'lose-request'] as const)(
    'finds its own registration after a lost connection (%s)',
    async (fault) => {
      const cluster = await ClusterModel.create([]);
      const session = cluster.coordinator.openSession();
      session.faults.push(fault);
      const epoch = await registerBroker(session, identityOf(1), newProcess());
      expect(cluster.image.brokers.get(1)?.epoch).toBe(epoch);
      expect(cluster.coordinator.log.filter(({ session: id }) => id === session.id)).toHaveLength(1);
    },
  );

  it('also removes the controller znode of its old incarnation, so that a new election starts immediately', async () => {
    const cluster = await ClusterModel.create([1, 2]);
    const data = encodeController(1, 0);
    await cluster.sessions.get(1)?.write([{ kind: 'create', path: paths.controller, data, ephemeral: true }]);
    await cluster.bounce(2);
    expect(cluster.image.controllerId).toBe(1);
    await cluster.bounce(1);
    expect(cluster.image.controllerId).toBe(-1);
  });

  it('changes only the registration of the given incarnation', async () => {
    const cluster = await ClusterModel.create([]);
    const old = { brokerId: 1, brokerEpoch: await cluster.start(1) };
    const now = { brokerId: 1, brokerEpoch: await cluster.bounce(1) };
    const session = cluster.sessions.get(1) as NonNullable<ReturnType<typeof cluster.sessions.get>>;
    const damaged = new Map([['x:0', { endOffset: 7, leaderEpoch: 1, beyondRecoveryPoint: false }]]);
    expect(await updateRegistration(session, old, (found) => ({ ...found, damaged }))).toBe(false);
    expect(await updateRegistration(session, now, (found) => ({ ...found, damaged }))).toBe(true);
    expect(await updateRegistration(session, now, (found) => ({ ...found, stopping: true }))).toBe(true);
    const expected = { epoch: now.brokerEpoch, version: 2, damaged, stopping: true };
    expect(cluster.image.brokers.get(1)).toMatchObject(expected);
  });
});

describe('two processes with one broker id (row 122)', () => {
  const claimOf = ({ image }: ClusterModel) => {
    const { firstEpoch, epoch, formerEpochs = [] } = image.brokers.get(1) ?? expect.fail('not registered');
    return [[firstEpoch ?? epoch, epoch] as const, ...formerEpochs];
  };

  it('each claim exactly their own epochs, in any order of registrations', () =>
    fc.assert(
      fc.asyncProperty(fc.array(fc.nat(2), { maxLength: 25 }), async (order) => {
        const cluster = await ClusterModel.create([]);
        const processes = ['disk', 'disk', 'other disk'].map((directoryId) => ({ directoryId, ...newProcess() }));
        const owners = new Map<number, unknown>();
        for (const process of order.map((index) => processes[index] as (typeof processes)[number])) {
          cluster.kill(1);
          owners.set(await cluster.start(1, { directoryId: process.directoryId }, process), process);
          const claim = claimOf(cluster);
          for (const [epoch, owner] of owners) {
            expect(claim.some(([first, last]) => first <= epoch && epoch <= last)).toBe(owner === process);
          }
        }
      }),
    ));

  it('forget their oldest epochs after many changes', async () => {
    const cluster = await ClusterModel.create([]);
    const pair = [newProcess(), newProcess()];
    for (let turn = 0; turn < 100; turn++) {
      cluster.kill(1);
      await cluster.start(1, {}, pair[turn % 2]);
    }
    expect(claimOf(cluster)).toHaveLength(17);
  });

  it('notice a process that registers and ends between the reads and the write of a registration', async () => {
    const cluster = await ClusterModel.create([]);
    const registrant = newProcess();
    const first = await cluster.start(1, {}, registrant);
    cluster.kill(1);
    const session = cluster.coordinator.openSession();
    session.beforeWrite = async () => {
      session.beforeWrite = undefined;
      await cluster.start(1);
      cluster.kill(1);
    };
    const epoch = await registerBroker(session, identityOf(1), registrant);
    expect(claimOf(cluster)).toEqual([
      [epoch, epoch],
      [first, first],
    ]);
  });

  it('do not inherit the epoch under which another process has reported its logs after a restore', async () => {
    const cluster = await ClusterModel.create([]);
    const registrant = newProcess();
    const first = await cluster.start(1, {}, registrant);
    cluster.kill(1);
    await cluster.admin.write((await prepareClaim(cluster.admin, identityOf(1), newProcess().process)).writes);
    const epoch = await cluster.start(1, {}, registrant);
    expect(claimOf(cluster)).toEqual([
      [epoch, epoch],
      [first, first],
    ]);
  });

  it('replace their own registration, but not that of a copy that has registered after them', async () => {
    const cluster = await ClusterModel.create([]);
    const original = newProcess();
    await cluster.start(1, {}, original);
    await cluster.start(1, {}, original);
    const copy = await cluster.start(1);
    await expect(cluster.start(1, {}, original)).rejects.toThrow(/in use by .* with a copy of this data directory/);
    expect(cluster.epoch(1)).toBe(copy);
  });

  /** Two processes with the same memory. The clone gets it from the same history in a second cluster. */
  async function cloned() {
    const [cluster, rehearsal] = [await ClusterModel.create([]), await ClusterModel.create([])];
    const [original, clone] = [newProcess(), newProcess()];
    const first = await cluster.start(1, {}, original);
    expect(await rehearsal.start(1, {}, clone)).toBe(first);
    return { cluster, original, clone, first };
  }

  it('do not inherit from each other if one is resumed from a snapshot of the memory of the other', async () => {
    const { cluster, original, clone, first } = await cloned();
    cluster.kill(1);
    await cluster.start(1, {}, original);
    cluster.kill(1);
    const epoch = await cluster.start(1, {}, clone);
    expect(claimOf(cluster)).toEqual([
      [epoch, epoch],
      [first, first],
    ]);
  });

  it('do not take the registration from each other if they have the same memory', async () => {
    const { cluster, original, clone } = await cloned();
    const epoch = await cluster.start(1, {}, original);
    await expect(cluster.start(1, {}, clone)).rejects.toMatchObject({ code: 'broker-id-taken' });
    expect(cluster.epoch(1)).toBe(epoch);
  });

  it('keep their epochs and replace their own registration, whichever requests and responses are lost', () =>
    fc.assert(
      fc.asyncProperty(fc.array(fc.tuple(fc.boolean(), fc.boolean()), { maxLength: 6 }), async (attempts) => {
        const cluster = await ClusterModel.create([]);
        const registrant = newProcess();
        const first = await cluster.start(1, {}, registrant);
        for (const [arrives, expires] of attempts) {
          const session = cluster.coordinator.openSession();
          const write = session.write.bind(session);
          session.write = async (operations) => {
            if (arrives) await write(operations);
            throw new Error('no response');
          };
          await expect(registerBroker(session, identityOf(1), registrant)).rejects.toThrow('no response');
          if (expires) cluster.coordinator.expire(session);
        }
        const epoch = await cluster.start(1, {}, registrant);
        expect(claimOf(cluster)).toEqual([[first, epoch]]);
      }),
    ));
});
