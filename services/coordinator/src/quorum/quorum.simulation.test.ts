import { silentLogger } from '@naru/observability';
import { describe, expect, test } from 'vitest';
import { QuorumError } from './errors.ts';
import { Quorum } from './quorum.ts';
import { type Member, SimulatedCluster } from './testing/simulated-cluster.ts';

describe('three coordinators', () => {
  test('a proposal returns the result of its application, and every node applies it', async () => {
    const cluster = new SimulatedCluster(1, 3);
    await cluster.startAll();
    const leader = await cluster.awaitLeader();
    const first = await cluster.sim.complete(leader.propose(Buffer.from('a')));
    const second = await cluster.sim.complete(leader.propose(Buffer.from('b')));
    expect(first).toMatchObject({ ok: true, result: 1 });
    expect(second).toMatchObject({ ok: true, result: 2 });
    await cluster.awaitAgreement();
    for (const member of cluster.members) expect(member.machine.commands).toEqual(['a', 'b']);
  });

  test('the first leader is elected within half a second, without waiting for an election timeout', async () => {
    let lateCount = 0;
    for (let seed = 1; seed <= 10; seed++) {
      const cluster = new SimulatedCluster(seed, 3);
      await cluster.startAll();
      const start = cluster.sim.nowMs;
      await cluster.awaitLeader();
      if (cluster.sim.nowMs - start >= 500) lateCount++;
    }
    // About one start in a hundred needs a second term.
    expect(lateCount).toBeLessThanOrEqual(1);
  });

  test('only the leader accepts proposals and reads; the other nodes return its address', async () => {
    const cluster = new SimulatedCluster(3, 3);
    await cluster.startAll();
    const leader = await cluster.awaitLeader();
    await cluster.sim.runFor(200);
    const follower = cluster.members.find(({ quorum }) => quorum !== leader)?.quorum;
    const refused = { ok: false, reason: 'not-leader', leader: leader.status().nodeId };
    expect(await follower?.propose(Buffer.from('a'))).toEqual(refused);
    expect(await follower?.read()).toEqual(refused);
    expect(follower?.status().leaderAddress).toBe(`c${refused.leader}:2181`);
  });

  test('row 27: a proposal for another term is rejected', async () => {
    const cluster = new SimulatedCluster(4, 3);
    await cluster.startAll();
    const leader = await cluster.awaitLeader();
    const { term } = leader.status();
    expect(await leader.propose(Buffer.from('a'), { term: term - 1 })).toMatchObject({ ok: false });
    expect(await cluster.sim.complete(leader.propose(Buffer.from('a'), { term }))).toMatchObject({ ok: true });
  });

  test('row 28: a partitioned leader does not serve a read with old state', async () => {
    const cluster = new SimulatedCluster(5, 3);
    await cluster.startAll();
    const old = await cluster.awaitLeader();
    await cluster.sim.runUntil(() => cluster.members.every(({ quorum }) => quorum?.status().standing === 'confirmed'));
    expect(await cluster.sim.complete(old.read())).toMatchObject({ ok: true });
    const { nodeId } = old.status();
    cluster.sim.network.isolate(`c${nodeId}`);
    const read = old.read();
    await cluster.sim.runUntil(() => cluster.leader !== undefined && cluster.leader.id !== nodeId);
    expect(await cluster.sim.complete(read)).toMatchObject({ ok: false, reason: 'leadership-lost' });
  });

  test('leadership is transferred without an election timeout', async () => {
    const cluster = new SimulatedCluster(6, 3);
    await cluster.startAll();
    const leader = await cluster.awaitLeader();
    const to = (leader.status().nodeId % 3) + 1;
    const start = cluster.sim.nowMs;
    expect(await cluster.sim.complete(leader.transferLeadership(to))).toEqual({ ok: true, leader: to });
    expect(cluster.sim.nowMs - start).toBeLessThan(100);
  });

  test('a killed leader is replaced in less than an election timeout', async () => {
    for (let seed = 70; seed < 80; seed += 1) {
      const cluster = new SimulatedCluster(seed, 3);
      await cluster.startAll();
      await cluster.awaitLeader();
      await cluster.sim.runFor(1_000);
      const start = cluster.sim.nowMs;
      cluster.stop(cluster.leader as Member, 'crash');
      await cluster.awaitLeader();
      expect(cluster.sim.nowMs - start).toBeLessThan(600);
    }
  });

  test('a leader that shuts down transfers leadership first', async () => {
    const cluster = new SimulatedCluster(81, 3);
    await cluster.startAll();
    const leader = await cluster.awaitLeader();
    const start = cluster.sim.nowMs;
    const stopping = cluster.leader as Member;
    stopping.quorum = undefined;
    await cluster.sim.complete(leader.close());
    await cluster.awaitLeader();
    expect(cluster.sim.nowMs - start).toBeLessThan(100);
  });

  test('a follower that loses only its connection to the leader does not depose it', async () => {
    const cluster = new SimulatedCluster(82, 3);
    await cluster.startAll();
    const leader = await cluster.awaitLeader();
    const { nodeId, term } = leader.status();
    cluster.sim.network.cut(`c${nodeId}`, `c${(nodeId % 3) + 1}`);
    await cluster.sim.runFor(30_000);
    cluster.sim.network.healAll();
    await cluster.sim.runFor(3_000);
    expect(leader.status()).toMatchObject({ term, serving: true });
  });

  test('row 36: a single coordinator acknowledges after its own sync, and loses nothing in a power loss', async () => {
    const cluster = new SimulatedCluster(7, 1);
    await cluster.startAll();
    const leader = await cluster.awaitLeader();
    for (const text of ['a', 'b', 'c']) await cluster.sim.complete(leader.propose(Buffer.from(text)));
    const [only] = cluster.members as [Member];
    cluster.stop(only, 'power');
    await cluster.sim.complete(cluster.restart(only));
    await cluster.awaitLeader();
    expect(only.machine.commands).toEqual(['a', 'b', 'c']);
  });

  test('a power loss of all three nodes loses no acknowledged write', async () => {
    const cluster = new SimulatedCluster(8, 3);
    await cluster.startAll();
    const leader = await cluster.awaitLeader();
    const texts = Array.from({ length: 100 }, (_, at) => `p${at}`);
    await cluster.sim.complete(Promise.all(texts.map((text) => leader.propose(Buffer.from(text)))));
    for (const member of cluster.members) cluster.stop(member, 'power');
    await cluster.sim.complete(Promise.all(cluster.members.map((member) => cluster.restart(member))));
    await cluster.awaitLeader();
    await cluster.awaitAgreement();
    for (const { machine } of cluster.members) expect(machine.commands).toEqual(texts);
  });
});

describe('snapshots', () => {
  async function behind(seed: number): Promise<{ cluster: SimulatedCluster; late: Member }> {
    const cluster = new SimulatedCluster(seed, 3);
    await cluster.startAll();
    const leader = await cluster.awaitLeader();
    const late = cluster.members.find(({ quorum }) => quorum !== leader) as Member;
    cluster.stop(late, 'crash');
    for (let at = 0; at < 200; at += 1) await cluster.sim.complete(leader.propose(Buffer.from(`p${at}`)));
    return { cluster, late };
  }

  test('a follower that lacks more than the tail receives a snapshot and the remaining entries', async () => {
    const { cluster, late } = await behind(11);
    await cluster.sim.complete(cluster.restart(late));
    await cluster.awaitAgreement();
    expect(late.machine.commands).toHaveLength(200);
    expect(late.machine.restores).toBe(1);
  });

  test('row 31: a power loss at any moment of an installation leaves the old state or the new one', async () => {
    for (let seed = 20; seed < 30; seed += 1) {
      const { cluster, late } = await behind(seed);
      void cluster.restart(late).catch(() => {});
      await cluster.sim.runFor(cluster.sim.random.nextInt(60) * 0.5);
      cluster.stop(late, 'power');
      await cluster.sim.complete(cluster.restart(late));
      await cluster.awaitAgreement();
      expect(late.machine.commands).toHaveLength(200);
    }
  });

  test('Z14: a node that restarts from its snapshot and log has the same state as before', async () => {
    const { cluster } = await behind(12);
    const follower = cluster.members.find(({ quorum }) => quorum && quorum !== cluster.leader?.quorum) as Member;
    await cluster.awaitAgreement();
    const { chain } = follower.machine;
    cluster.stop(follower, 'crash');
    await cluster.sim.complete(cluster.restart(follower));
    await cluster.awaitAgreement();
    expect(follower.machine.chain).toBe(chain);
  });
});

describe('membership', () => {
  test('a fourth node joins as a learner, is promoted, and the old leader is removed', async () => {
    const cluster = new SimulatedCluster(31, 3, 1);
    await cluster.startAll();
    const leader = await cluster.awaitLeader();
    for (let at = 0; at < 100; at += 1) await cluster.sim.complete(leader.propose(Buffer.from(`p${at}`)));
    const fourth = cluster.members[3] as Member;
    await cluster.sim.complete(cluster.start(fourth));
    const member = cluster.address(4);
    const joined = await cluster.sim.complete(leader.changeMembership({ kind: 'add-learner', member }));
    expect(joined).toMatchObject({ ok: true });
    await cluster.awaitAgreement();
    expect(fourth.machine.commands).toHaveLength(100);
    expect(fourth.quorum?.status().role).toBe('learner');
    expect(await cluster.sim.complete(leader.changeMembership({ kind: 'promote', id: 4 }))).toMatchObject({ ok: true });
    const id = leader.status().nodeId;
    const removed = await cluster.sim.complete(leader.changeMembership({ kind: 'remove', id }));
    expect(removed).toMatchObject({ ok: true });
    await cluster.sim.runUntil(() => cluster.leader !== undefined && cluster.leader.id !== id);
    const next = cluster.leader?.quorum;
    expect(next?.status().members.map((each) => each.id)).toEqual([1, 2, 3, 4].filter((each) => each !== id));
    expect(await cluster.sim.complete(next?.propose(Buffer.from('after')) as Promise<unknown>)).toMatchObject({
      ok: true,
    });
  });
});

describe('membership: a learner', () => {
  test('becomes a voter only when it has caught up; earlier it would count towards the majority without acknowledging', async () => {
    const cluster = new SimulatedCluster(32, 3, 1);
    await cluster.startAll();
    const leader = await cluster.awaitLeader();
    const member = cluster.address(4);
    await cluster.sim.complete(leader.changeMembership({ kind: 'add-learner', member }));
    const promote = () => cluster.sim.complete(leader.changeMembership({ kind: 'promote', id: 4 }));
    expect(await promote(), 'the learner is not running').toMatchObject({ ok: false, reason: 'not-caught-up' });
    await cluster.sim.complete(cluster.start(cluster.members[3] as Member));
    await cluster.awaitAgreement();
    await cluster.sim.runFor(100);
    expect(await promote()).toMatchObject({ ok: true });
  });
});

describe('a directory', () => {
  test('that belongs to another node or cluster is rejected', async () => {
    const cluster = new SimulatedCluster(41, 1);
    await cluster.startAll();
    const [only] = cluster.members as [Member];
    const { node } = only;
    const open = (nodeId: number, clusterId: string): Promise<unknown> => {
      const members = [{ id: nodeId, peerAddress: 'c1:2999', clientAddress: 'c1:2998' }];
      const options = { nodeId, clusterId, dataDirectory: '/data', members };
      return cluster.sim.complete(Quorum.open(node.runtime, options, only.machine, silentLogger));
    };
    await cluster.sim.complete(only.quorum?.close() ?? Promise.resolve());
    await expect(open(2, 'simulated')).rejects.toThrow(QuorumError);
    await expect(open(2, 'simulated')).rejects.toThrow('/data belongs to coordinator 1, this is 2');
    await expect(open(1, 'other')).rejects.toThrow('/data belongs to cluster simulated, this is other');
  });
});

describe('row 56: a failed sync is final', () => {
  test('the node stops acknowledging and reports the failure; the other nodes continue', async () => {
    const cluster = new SimulatedCluster(51, 3);
    await cluster.startAll();
    const leader = await cluster.awaitLeader();
    const broken = cluster.leader as Member;
    await cluster.sim.complete(leader.propose(Buffer.from('before')));
    broken.node.disk.failSyncs('/data/raft');
    const outcome = await cluster.sim.complete(leader.propose(Buffer.from('lost or not')));
    // The other two nodes may have committed it before this node's sync failed.
    if (!outcome.ok) expect(outcome.reason).toBe('closed');
    await cluster.sim.runUntil(() => broken.failure !== undefined);
    expect(broken.failure).toMatchObject({ code: 'storage-failed' });
    expect(await leader.propose(Buffer.from('after'))).toMatchObject({ ok: false, reason: 'closed' });
    broken.quorum = undefined;
    const next = await cluster.awaitLeader();
    expect(await cluster.sim.complete(next.propose(Buffer.from('c')))).toMatchObject({ ok: true });
  });
});

describe('another cluster', () => {
  test('a node of another cluster at the same addresses has no effect', async () => {
    const cluster = new SimulatedCluster(61, 3, 1);
    await cluster.startAll();
    const leader = await cluster.awaitLeader();
    const { term } = leader.status();
    const outsider = cluster.members[3] as Member;
    const members = [1, 2, 3, 4].map((id) => cluster.address(id));
    const options = { nodeId: 4, clusterId: 'other', dataDirectory: '/data', members };
    await cluster.sim.complete(Quorum.open(outsider.node.runtime, options, outsider.machine, silentLogger));
    await cluster.sim.runFor(5_000);
    expect(leader.status()).toMatchObject({ term, serving: true });
    expect(await cluster.sim.complete(leader.propose(Buffer.from('a')))).toMatchObject({ ok: true });
  });
});
