import { type CoordinatorSession, forceElection, openSession } from '@naru/coordinator-client';
import type { DiskImage, ImageEntry, SimulatedNode } from '@naru/runtime/simulated';
import { describe, expect, test } from 'vitest';
import { SimulatedQuorum } from './testing/simulated-quorum.ts';

type Damage = (current: DiskImage, older: DiskImage) => DiskImage;

function without(image: DiskImage, prefix: string): DiskImage {
  return new Map([...image].filter(([path]) => !path.startsWith(prefix)));
}

/** Changes the content of every file or value whose path starts with `prefix`. */
function edited(image: DiskImage, prefix: string, edit: (bytes: Buffer) => Buffer): DiskImage {
  const change = (path: string, entry: ImageEntry): ImageEntry =>
    path.startsWith(prefix) && 'bytes' in entry ? { ...entry, bytes: edit(Buffer.from(entry.bytes)) } : entry;
  return new Map([...image].map(([path, entry]) => [path, change(path, entry)]));
}

function replacing(text: string, by: string): (bytes: Buffer) => Buffer {
  return (bytes) => Buffer.from(bytes.toString().replace(text, by));
}

const cutSnapshot: Damage = (current) => edited(current, '/data/snapshots/', (bytes) => bytes.subarray(0, 30));
const detectedDamage: Readonly<Record<string, Damage>> = {
  'a missing log': (current) => without(current, '/data/raft'),
  'a missing snapshot and log start': (current) => without(without(current, '/data/snapshots'), '/data/raft/log'),
  'a cut snapshot': cutSnapshot,
  'a corrupt term and vote': (current) => edited(current, '/data/raft/state', (bytes) => bytes.fill(1, 0, 4)),
  'an empty meta.json': (current) => edited(current, '/data/meta.json', () => Buffer.alloc(0)),
  'a wrong voter in meta.json': (current) => edited(current, '/data/meta.json', replacing('[1,2,3]', '[1,2,7]')),
  'a wrong node id in meta.json': (current) => edited(current, '/data/meta.json', replacing('_id":', '_id":1')),
};
const olderCopy: Damage = (_, older) => older;
const allDamage: Readonly<Record<string, Damage>> = {
  'an older copy': olderCopy,
  'an empty disk': () => new Map(),
  ...detectedDamage,
};

/** A quorum with a client, and the roles of the nodes at its start. */
class Stage {
  readonly quorum: SimulatedQuorum;
  readonly client: SimulatedNode;
  readonly session: CoordinatorSession;
  readonly a: number;
  readonly b: number;
  readonly c: number;
  #older: DiskImage = new Map();
  #admin: SimulatedNode | undefined;

  private constructor(quorum: SimulatedQuorum, client: SimulatedNode, session: CoordinatorSession) {
    this.quorum = quorum;
    this.client = client;
    this.session = session;
    this.a = quorum.leader;
    [this.b, this.c] = quorum.ids.filter((id) => id !== this.a) as [number, number];
  }

  static async start(seed: number, config: Readonly<Record<string, unknown>> = {}): Promise<Stage> {
    const quorum = await SimulatedQuorum.start({ seed, config: { 'snapshot.threshold.entries': 16, ...config } });
    const client = quorum.addClient('client');
    const stage = new Stage(quorum, client, await quorum.open(client));
    for (let at = 0; at < 20; at++) await stage.create(`/early-${at}`);
    await quorum.sim.runFor(300);
    stage.#older = quorum.host(stage.b).disk.image();
    return stage;
  }

  async create(path: string): Promise<void> {
    await this.quorum.sim.complete(this.session.write([{ kind: 'create', path, data: new Uint8Array() }]));
  }

  /** Commits `/late` on A and B while C is down, then kills A and B and damages the disk of B. */
  async loseOnB(damage: Damage): Promise<void> {
    this.quorum.crash(this.c);
    await this.create('/late');
    await this.create('/later');
    this.quorum.crash(this.a);
    this.damage(this.b, damage);
  }

  damage(id: number, damage: Damage): void {
    const host = this.quorum.host(id);
    if (host.alive) this.quorum.crash(id);
    host.disk.restore(damage(host.disk.image(), this.#older));
  }

  async restart(...ids: readonly number[]): Promise<void> {
    for (const id of ids) await this.quorum.restart(id);
  }

  async expectNoLeader(): Promise<void> {
    const untilMs = this.quorum.sim.nowMs + 15_000;
    await this.quorum.sim.runUntil(() => this.quorum.leader !== 0 || this.quorum.sim.nowMs > untilMs);
    expect(this.quorum.leader).toBe(0);
  }

  async expectEverywhere(path: string): Promise<void> {
    await this.quorum.untilConfirmed();
    // The states are also equal before the new leader has committed anything.
    await this.quorum.sim.runFor(300);
    await this.quorum.expectEqualStates();
    for (const coordinator of this.quorum.coordinators) expect(coordinator.tree().get(path)).toBeDefined();
  }

  async force(...ids: readonly number[]): Promise<void> {
    this.#admin ??= this.quorum.addClient('admin');
    for (const id of ids) {
      await this.quorum.sim.complete(forceElection(this.#admin.runtime, `c${id}:2181`));
      await this.quorum.sim.runFor(500);
    }
  }

  quarantined(id: number): boolean {
    return [...this.quorum.host(id).disk.image().keys()].some((path) => path.startsWith('/data/replaced-1/'));
  }
}

describe('row 70: a change is committed on A and B, C lags, and B loses it', () => {
  test.each(Object.keys(allDamage))('with %s, B and C wait for A, and B is repaired', async (name) => {
    const stage = await Stage.start(1);
    stage.quorum.sim.at(100, () => stage.client.crash());
    await stage.loseOnB(allDamage[name] as Damage);
    await stage.restart(stage.b, stage.c);
    await stage.expectNoLeader();
    const waiting = stage.quorum.coordinator(stage.c)?.conditions.map(({ text }) => text);
    expect(waiting).toEqual([expect.stringMatching(`cannot reach coordinator ${stage.a} .*naru coordinator elect`)]);
    await stage.restart(stage.a);
    await stage.expectEverywhere('/late');
    expect(stage.quarantined(stage.b)).toBe(name in detectedDamage);
  });

  test('a client that has seen the change keeps B and C from electing a leader, even after the time limit', async () => {
    const stage = await Stage.start(2, { 'recovery.wait.max.ms': 5_000 });
    await stage.loseOnB(olderCopy);
    await stage.restart(stage.b, stage.c);
    await stage.expectNoLeader();
  });

  test('a client that has not seen the change does not speak for one that has', async () => {
    const stage = await Stage.start(3);
    const idle = stage.quorum.addClient('idle');
    await stage.quorum.open(idle);
    await stage.quorum.sim.runFor(300);
    await stage.create('/seen-by-c');
    await stage.quorum.sim.runFor(300);
    await stage.loseOnB(olderCopy);
    stage.client.crash();
    await stage.restart(stage.b, stage.c);
    await stage.expectNoLeader();
  });

  test('C, which was only partitioned, does not count the vote of B', async () => {
    const stage = await Stage.start(4);
    stage.quorum.sim.network.isolate(`c${stage.c}`);
    await stage.create('/late');
    stage.client.crash();
    stage.quorum.crash(stage.a);
    stage.damage(stage.b, olderCopy);
    stage.quorum.sim.network.healAll();
    await stage.restart(stage.b);
    await stage.expectNoLeader();
  });

  test('an operator can end the wait; A then moves its diverged log aside and follows', async () => {
    const stage = await Stage.start(5);
    const { quorum, a, b, c } = stage;
    await stage.loseOnB(olderCopy);
    stage.client.crash();
    await stage.restart(b, c);
    await stage.force(b, c);
    await quorum.untilConfirmed();
    await stage.restart(a);
    await quorum.sim.runUntil(() => stage.quarantined(a));
    await quorum.sim.runFor(100);
    expect(quorum.takeFailures().map(({ message }) => message)).toEqual([expect.stringMatching(/differs.*replaced-1/)]);
    quorum.crash(a);
    await stage.restart(a);
    await stage.expectEverywhere('/early-19');
    expect(quorum.coordinator(a)?.tree().get('/late')).toBeUndefined();
  });
});

describe('row 70: while the others run', () => {
  test.each(Object.keys(allDamage))('a follower with %s is repaired by the same leader', async (name) => {
    const stage = await Stage.start(6);
    const { term } = stage.quorum.coordinator(stage.a)?.status() ?? {};
    await stage.create('/late');
    await stage.quorum.sim.runFor(300);
    stage.damage(stage.b, allDamage[name] as Damage);
    await stage.restart(stage.b);
    await stage.expectEverywhere('/late');
    expect(stage.quorum.coordinator(stage.a)?.status()).toMatchObject({ role: 'leader', term });
    // The repaired node is a full voter again.
    stage.client.crash();
    stage.quorum.crash(stage.a);
    await stage.quorum.untilLeader();
  });

  test('a follower is not confirmed before the entries that it has lost are on its disk again', async () => {
    const stage = await Stage.start(14);
    await stage.create('/late');
    stage.damage(stage.b, olderCopy);
    await stage.restart(stage.b);
    const { disk } = stage.quorum.host(stage.b);
    disk.times = { ...disk.times, sync: { minMs: 3_000, meanMs: 3_001 } };
    await stage.quorum.sim.runFor(2_000);
    expect(stage.quorum.coordinator(stage.b)?.status()).toMatchObject({ leaderId: stage.a, isUnconfirmed: true });
    await stage.expectEverywhere('/late');
  });

  test('a leader whose own snapshot is damaged takes a new one for a follower that needs it', async () => {
    const stage = await Stage.start(12);
    const { quorum, a, b } = stage;
    // Only a log that is longer than the kept tail is compacted.
    const write = () => stage.session.write([{ kind: 'set-data', path: '/early-0', data: new Uint8Array() }]);
    await quorum.sim.complete(Promise.all(Array.from({ length: 5_100 }, write)));
    await quorum.sim.runFor(1_000);
    quorum
      .host(a)
      .disk.flipBit([...quorum.host(a).disk.files().keys()].find((path) => path.endsWith('.snapshot')) as string, 400);
    stage.damage(b, () => new Map());
    await stage.restart(b);
    await stage.expectEverywhere('/early-0');
    expect([...quorum.host(a).disk.files().keys()]).toContainEqual(expect.stringMatching(/\.snapshot\.damaged$/));
  });

  test('a replaced leader does not commit with a follower that has forgotten the new leader', async () => {
    const stage = await Stage.start(7);
    const { quorum, a, b, c } = stage;
    const commitIndex = quorum.coordinator(a)?.status().commitIndex;
    quorum.host(a).pause();
    quorum.sim.network.isolate(`c${a}`);
    await quorum.untilLeader(a);
    await quorum.sim.runFor(300);
    quorum.crash(c);
    stage.damage(b, olderCopy);
    quorum.sim.network.resetConnections(`c${a}`);
    quorum.sim.network.healAll();
    await stage.restart(b);
    quorum.host(a).resume();
    void openSession(quorum.addClient('writer').runtime, { servers: [`c${a}:2181`] });
    stage.client.crash();
    await quorum.sim.runFor(1_500);
    expect(quorum.leader).toBe(0);
    expect(quorum.coordinator(a)?.status().commitIndex).toBe(commitIndex);
  });
});

describe('row 70: availability', () => {
  test.each([1, 2, 3, 4, 5, 6, 7, 8])('after a kill of all, a leader is elected within 1 s, seed %i', async (seed) => {
    const stage = await Stage.start(seed);
    stage.client.crash();
    await stage.quorum.sim.runFor(seed % 2 === 0 ? 0 : 2_000);
    for (const id of stage.quorum.ids) stage.quorum.crash(id);
    for (const id of stage.quorum.ids) {
      await stage.quorum.sim.runFor(seed * 100);
      await stage.restart(id);
    }
    const startMs = stage.quorum.sim.nowMs;
    await stage.quorum.untilConfirmed();
    expect(stage.quorum.sim.nowMs - startMs).toBeLessThan(1_000);
  });

  test.each(['a', 'b'] as const)('with C dead, %s restarts and the running clients end the wait', async (role) => {
    const stage = await Stage.start(8);
    await stage.loseOnB((current) => current);
    await stage.restart(stage[role], role === 'a' ? stage.c : stage.a);
    const startMs = stage.quorum.sim.nowMs;
    await stage.quorum.sim.runUntil(() => stage.session.state === 'connected');
    await stage.create('/after');
    expect(stage.quorum.sim.nowMs - startMs).toBeLessThan(4_000);
    await stage.expectEverywhere('/late');
  });

  test('the clients also end the wait when the missing machine is silent', async () => {
    const stage = await Stage.start(13);
    for (const name of ['second', 'third']) await stage.quorum.open(stage.quorum.addClient(name));
    await stage.create('/late');
    stage.quorum.losePower(stage.a, { silent: true });
    stage.quorum.crash(stage.b);
    await stage.restart(stage.b);
    await stage.quorum.sim.runUntil(() => stage.quorum.leader !== 0, 10_000);
    await stage.expectEverywhere('/late');
  });

  test('without clients, recovery.wait.max.ms ends the wait', async () => {
    const stage = await Stage.start(9, { 'recovery.wait.max.ms': 20_000 });
    await stage.loseOnB((current) => current);
    stage.client.crash();
    await stage.restart(stage.b, stage.c);
    await stage.expectNoLeader();
    await stage.expectEverywhere('/late');
  });

  test('the wait also ends if the syncs of both running coordinators take 500 ms', async () => {
    const seeds = [1, 2, 3, 4, 5];
    let totalMs = 0;
    for (const seed of seeds) {
      const quorum = await SimulatedQuorum.start({ seed, config: { 'recovery.wait.max.ms': 3_000 } });
      for (const id of quorum.ids) quorum.crash(id);
      for (const id of [1, 2]) await quorum.restart(id);
      for (const { disk } of [1, 2].map((id) => quorum.host(id)))
        disk.times = { ...disk.times, sync: { minMs: 500, meanMs: 510 } };
      const startedMs = quorum.sim.nowMs;
      await quorum.sim.runUntil(() => quorum.leader !== 0, 90_000);
      totalMs += quorum.sim.nowMs - startedMs;
    }
    // Two such syncs fit only into the longest of the random election timeouts.
    expect(totalMs / seeds.length).toBeLessThan(20_000);
  });

  test('the wait begins again whenever one of the two restarts, and an operator can end it', async () => {
    const stage = await Stage.start(15, { 'recovery.wait.max.ms': 20_000 });
    await stage.loseOnB((current) => current);
    stage.client.crash();
    await stage.restart(stage.c);
    for (let round = 0; round < 3; round++) {
      await stage.restart(stage.b);
      await stage.expectNoLeader();
      stage.quorum.crash(stage.b);
      await stage.quorum.sim.runFor(1_000);
    }
    await stage.restart(stage.b);
    await stage.force(stage.b);
    await stage.quorum.sim.runUntil(() => stage.quorum.leader !== 0, 2_000);
    await stage.expectEverywhere('/late');
  });

  test('an operator may force the election again on a node whose first attempt has reached nobody', async () => {
    const stage = await Stage.start(16);
    const { sim } = stage.quorum;
    await stage.loseOnB((current) => current);
    stage.client.crash();
    await stage.restart(stage.b, stage.c);
    sim.network.cut(`c${stage.b}`, `c${stage.c}`);
    await stage.force(stage.b);
    expect(stage.quorum.leader).toBe(0);
    sim.network.healAll();
    await stage.force(stage.b);
    await sim.runUntil(() => stage.quorum.leader !== 0, 2_000);
    await stage.expectEverywhere('/late');
  });

  test('two of three start a new cluster', async () => {
    const stage = await Stage.start(10);
    stage.client.crash();
    for (const id of stage.quorum.ids) stage.damage(id, () => new Map());
    await stage.restart(stage.a, stage.b);
    await stage.quorum.untilConfirmed();
    expect(stage.quorum.coordinator(stage.a)?.tree().get('/early-0')).toBeUndefined();
  });

  test('damaged coordinators do not start a new cluster, not even after another restart', async () => {
    const stage = await Stage.start(11);
    for (const id of stage.quorum.ids) stage.damage(id, cutSnapshot);
    stage.client.crash();
    await stage.restart(...stage.quorum.ids);
    for (const id of stage.quorum.ids) stage.quorum.crash(id);
    await stage.restart(...stage.quorum.ids);
    await stage.expectNoLeader();
    expect(stage.quorum.coordinator(1)?.conditions.map(({ name }) => name)).toContain('log-damaged');
  });
});
