import { type CoordinatorSession, forceElection } from '@naru/coordinator-client';
import type { SimulatedNode } from '@naru/runtime/simulated';
import { describe, expect, test } from 'vitest';
import type { Coordinator } from './coordinator.ts';
import { SimulatedQuorum } from './testing/simulated-quorum.ts';

type Disk = 'an empty disk' | 'a copied disk';

/** A quorum in which one node gets a second process, on the machine `new`. */
class Stage {
  readonly quorum: SimulatedQuorum;
  readonly client: SimulatedNode;
  readonly session: CoordinatorSession;
  /** The node that is replaced, with its first machine and process. */
  readonly id: number;
  readonly oldHost: SimulatedNode;
  readonly old: Coordinator;

  private constructor(quorum: SimulatedQuorum, client: SimulatedNode, session: CoordinatorSession, id: number) {
    this.quorum = quorum;
    this.client = client;
    this.session = session;
    this.id = id;
    this.oldHost = quorum.host(id);
    this.old = quorum.coordinator(id) as Coordinator;
  }

  static async start(nodes = 3, role: 'follower' | 'leader' = 'follower', waitMs = 5_000): Promise<Stage> {
    const quorum = await SimulatedQuorum.start({ seed: 1, nodes, config: { 'recovery.wait.max.ms': waitMs } });
    const client = quorum.addClient('client');
    const id = quorum.ids.find((each) => (each === quorum.leader) === (role === 'leader')) as number;
    const stage = new Stage(quorum, client, await quorum.open(client), id);
    await stage.create('/early');
    return stage;
  }

  /** The nodes that neither lead nor are replaced. */
  get others(): number[] {
    return this.quorum.ids.filter((id) => id !== this.id && id !== this.quorum.leader);
  }

  async create(path: string): Promise<void> {
    await this.quorum.sim.runUntil(() => this.session.state === 'connected');
    await this.quorum.sim.complete(this.session.write([{ kind: 'create', path, data: new Uint8Array() }]));
  }

  startSecond(disk: Disk): Promise<void> {
    return this.quorum.replace(this.id, 'new', disk === 'a copied disk' ? this.oldHost.disk.image() : undefined);
  }

  /** Points the node's name at `machine`. Only the `peers` connect again; the others keep their connections. */
  point(machine: 'new' | 'old', peers: readonly number[]): void {
    const { network } = this.quorum.sim;
    if (machine === 'new') network.dns.aliases.set(this.oldHost.name, 'new');
    else network.dns.aliases.delete(this.oldHost.name);
    for (const peer of peers) network.resetConnections(`c${peer}`, machine === 'new' ? this.oldHost.name : 'new');
  }

  /** The leader confirms the second process, while `stale` still send to the first, even if they reconnect. */
  async replace(disk: Disk, stale: readonly number[] = []): Promise<void> {
    await this.startSecond(disk);
    this.point(
      'new',
      this.quorum.ids.filter((id) => id !== this.id && !stale.includes(id)),
    );
    await this.quorum.untilConfirmed();
    if (stale.length > 0) this.point('old', []);
  }

  /** The terms and leaders of the old process and of `ids` do not change for longer than `recovery.wait.max.ms`. */
  async expectNoElection(ids: readonly number[]): Promise<void> {
    const side = [this.old, ...ids.map((id) => this.quorum.coordinator(id) as Coordinator)];
    const terms = () => side.map((each) => each.raftState().term);
    const before = terms();
    await this.quorum.sim.runFor(7_000);
    expect(terms()).toEqual(before);
  }
}

const troubleOf = (node: Coordinator | undefined) => node?.conditions.map(({ text }) => text).join('\n');

describe('row 70: some peers still reach the old process of a replaced coordinator', () => {
  test.each([
    { nodes: 3, disk: 'an empty disk' },
    { nodes: 3, disk: 'a copied disk' },
    { nodes: 5, disk: 'an empty disk' },
  ] as const)('of $nodes, with $disk: a partition does not make two leaders', async ({ nodes, disk }) => {
    const stage = await Stage.start(nodes);
    const { quorum, id } = stage;
    const stale = stage.others.slice(0, (nodes - 1) / 2);
    const rest = quorum.ids.filter((each) => each !== id && !stale.includes(each));
    await stage.replace(disk, stale);
    const otherSide = [...rest.map((each) => `c${each}`), 'new', 'client'];
    for (const each of [id, ...stale]) for (const host of otherSide) quorum.sim.network.cut(`c${each}`, host);
    await stage.create('/late');
    await stage.expectNoElection(stale);
    expect(troubleOf(quorum.coordinator(stale[0] as number))).toContain(
      `coordinator ${id} at c${id}:2888 was replaced`,
    );
    expect(troubleOf(stage.old)).toContain(`another process is coordinator ${id}`);
    quorum.sim.network.healAll();
    await quorum.expectEqualStates();
  });

  test('after a crash of the leader, the change that only the replacement has survives', async () => {
    const stage = await Stage.start();
    const { quorum, others } = stage;
    const { leader } = quorum;
    await stage.replace('an empty disk', others);
    quorum.sim.network.cut(`c${leader}`, `c${others[0]}`);
    await stage.create('/late');
    stage.client.crash();
    quorum.crash(leader);
    await stage.expectNoElection(others);
    // The operator stops the old process, as the condition advises.
    stage.point('new', []);
    stage.oldHost.crash();
    await quorum.untilLeader();
    await quorum.sim.runFor(500);
    expect(quorum.coordinators.map((each) => each.tree().get('/late') !== undefined)).toEqual([true, true]);
  });

  test('a peer that only has an old connection connects again, so a failover needs no operator', async () => {
    const stage = await Stage.start();
    const { quorum } = stage;
    await stage.replace('an empty disk', stage.others);
    stage.point('new', []);
    await stage.create('/late');
    stage.client.crash();
    quorum.crash(quorum.leader);
    await quorum.sim.runUntil(() => quorum.leader !== 0, 2_000);
  });

  test('if the leader and the replacement are lost, an operator can elect with the old process', async () => {
    const stage = await Stage.start();
    const { quorum, others } = stage;
    await stage.replace('an empty disk', others);
    await quorum.sim.runFor(300);
    for (const id of [quorum.leader, stage.id]) quorum.crash(id);
    await stage.expectNoElection(others);
    await quorum.sim.complete(forceElection(stage.client.runtime, `c${others[0]}:2181`));
    await quorum.sim.runUntil(() => stage.old.status().leaderId !== 0 && !stage.old.status().isUnconfirmed, 2_000);
  });
});

describe('row 70: a partition leaves one node with a second process that was never confirmed', () => {
  /** The leader, the old process and the client are on the other side, and create `/late`. */
  async function split(disk: Disk, waitMs?: number) {
    const stage = await Stage.start(3, 'follower', waitMs);
    const { quorum, id } = stage;
    const [leader, lone] = [quorum.leader, stage.others[0] as number];
    await stage.startSecond(disk);
    for (const host of [`c${leader}`, `c${id}`, 'client']) {
      for (const other of [`c${lone}`, 'new']) quorum.sim.network.cut(host, other);
    }
    stage.point('new', [lone]);
    await stage.create('/late');
    await quorum.sim.runFor(15_000);
    const leadersCount = quorum.coordinators.filter((each) => each.status().role === 'leader').length;
    const haveLate = () => quorum.coordinators.map((each) => each.tree().get('/late') !== undefined);
    return { stage, quorum, lone, leadersCount, haveLate };
  }

  // That node sees the same as after a crash of the leader and a restart of the third node, where it must not wait.
  test.each(['an empty disk', 'a copied disk'] as const)(
    'with %s, both sides lead, and the manual keeps the changes of the side with the clients',
    async (disk) => {
      const { stage, quorum, lone, leadersCount, haveLate } = await split(disk);
      expect(leadersCount).toBe(2);
      for (const id of [stage.id, lone]) quorum.crash(id);
      quorum.host(lone).disk.restore(new Map());
      stage.point('old', []);
      quorum.sim.network.healAll();
      await quorum.restart(lone);
      await quorum.untilConfirmed();
      await quorum.expectEqualStates();
      expect(haveLate()).toEqual([true, true]);
    },
  );

  test('with recovery.wait.max.ms=-1, only one side leads', async () => {
    const { stage, quorum, leadersCount, haveLate } = await split('a copied disk', -1);
    expect(leadersCount).toBe(1);
    stage.oldHost.crash();
    quorum.sim.network.healAll();
    await quorum.untilConfirmed();
    await quorum.expectEqualStates();
    expect(haveLate()).toEqual([true, true, true]);
  });
});

describe('row 70: a second process causes no outage', () => {
  test.each(['follower', 'leader'] as const)('a frozen %s wakes while the third node is down', async (role) => {
    const stage = await Stage.start(3, role);
    const { quorum } = stage;
    stage.oldHost.pause();
    await quorum.sim.runFor(3_000);
    await stage.startSecond('an empty disk');
    const { network } = quorum.sim;
    // The peers connect again when their pings time out.
    network.dns.aliases.set(stage.oldHost.name, 'new');
    await quorum.untilConfirmed();
    const { leader } = quorum;
    const { term } = quorum.coordinator(leader)?.raftState() ?? {};
    quorum.crash(stage.others[0] as number);
    stage.oldHost.resume();
    await quorum.sim.runFor(4_000);
    await stage.create('/late');
    expect(quorum.coordinator(leader)?.raftState()).toMatchObject({ role: 'leader', term });
    expect(troubleOf(stage.old)).toContain(`another process is coordinator ${stage.id}`);
  });

  test.each(['follower', 'leader'] as const)('a copy of the %s that no peer sends to changes nothing', async (role) => {
    const stage = await Stage.start(3, role);
    const { quorum, old } = stage;
    const { term, leaderId } = old.status();
    quorum.crash(stage.others[0] as number);
    await stage.startSecond('a copied disk');
    await quorum.sim.runFor(4_000);
    await stage.create('/late');
    expect(old.status()).toMatchObject({ term, leaderId, isUnconfirmed: false });
    expect(troubleOf(quorum.coordinator(stage.id))).toContain(`another process is coordinator ${stage.id}`);
  });

  test('the old process becomes a full voter again when the name points back to it', async () => {
    const stage = await Stage.start();
    const { quorum, old } = stage;
    await stage.replace('a copied disk');
    await stage.create('/late');
    stage.point('old', []);
    quorum.crash(stage.id);
    await quorum.sim.runUntil(() => old.tree().get('/late') !== undefined && !old.status().isUnconfirmed);
    await quorum.sim.runFor(1_000);
    expect(old.conditions).toEqual([]);
    const { leader } = quorum;
    stage.client.crash();
    quorum.crash(leader);
    await quorum.sim.runUntil(() => ![0, leader].includes(old.status().leaderId), 1_000);
  });
});
