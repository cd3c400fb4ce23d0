/** Replaces each host of a cluster in another way while clients write, and follows the advice of the playbooks. */
import { launcher } from '../../harness/processes.ts';
import { withVariables } from '../ansible/manual.ts';
import type { Results } from '../part.ts';
import type { Cluster } from './cluster.ts';
import { Host } from './host.ts';
import { Load } from './load.ts';

/** The three hosts of the cluster and their successors. */
export const hostCount = 7;
const quorumStatus = '/usr/local/naru/bin/naru coordinator status --config /etc/naru/coordinator.properties';

export class Replacements {
  readonly #cluster: Cluster;
  readonly #results: Results;
  /** The hosts of the inventory with their ids, the oldest first. */
  readonly #ids: Map<Host, number>;

  constructor(cluster: Cluster, results: Results) {
    this.#cluster = cluster;
    this.#results = results;
    this.#ids = new Map(cluster.hosts.map((host, index) => [host, index + 1]));
  }

  async all(): Promise<void> {
    await this.install();
    await this.withNewId();
    await this.withReturningHost();
    await this.withSameId();
    await this.stepByStep();
    await this.withLiveHost();
  }

  async install(): Promise<void> {
    await Promise.all(this.#hosts.map((host) => host.start()));
    this.#cluster.edit((text) => withVariables(text, { wait_seconds: '120' }));
    await this.#cluster.play('site');
  }

  /** The first host dies with the only replica of two partitions. Two runs are interrupted. */
  async withNewId(): Promise<void> {
    const cluster = this.#cluster;
    await this.#fill('single', '1,2,1,3');
    await this.#tool('topics', '--create', '--topic', 'bulk', '--partitions', '6');
    await this.#tool(
      ...'producer-perf-test --topic bulk --num-records 3000 --record-size 1000 --throughput -1'.split(' '),
    );
    await this.#underLoad(async () => {
      const old = await this.#exchange(1, 4, 4);
      await old.powerOff();
      await cluster.interrupt('replace-host', /Copy the state of the other coordinators/);
      await cluster.interrupt('replace-host', /Complete the drain/, '-emove_bytes_per_second=1000');
      const progress = await this.#tool('drain', '--status');
      this.#results.check('the drain continues without the playbook', progress.includes('is in progress'), progress);
      // The next run begins during the drain.
      if (progress.includes('is in progress')) await this.#tool('rebalance', '--throttle', '50K');
      const advice = await this.#expectFailure('replace-host', /single-0, single-2: no replica is running/);
      await this.#expectReplicas('only the lost partitions remain on the dead broker', 1, 2);
      await this.#paste(advice);
      await this.#expectEnds('single', [0, 1, 0, 1]);
      await cluster.play('replace-host');
      await this.#expectMembers();
    });
  }

  async withReturningHost(): Promise<void> {
    const [old] = this.#cluster.hosts as [Host];
    await this.#underLoad(async () => {
      await old.start();
      const { output } = await this.#cluster.play('replace-host');
      this.#results.check('the returned host is named', /STILL RUNS \(broker 1\)/.test(output), output.slice(-600));
      await old.powerOff();
      await this.#cluster.play('replace-host');
      await this.#expectMembers();
    });
    await this.#cluster.expectNoChange();
  }

  /** The successor has another name, and runs a schema registry. */
  async withSameId(): Promise<void> {
    const cluster = this.#cluster;
    cluster.addGroup('schema_registry', [cluster.hosts[1] as Host]);
    await this.#fill('kept-id', '2,3');
    await this.#underLoad(async () => {
      const old = await this.#exchange(2, 5, 2);
      await this.checkRefusals(old);
      await this.#paste(await this.#expectFailure('replace-host', /--topic kept-id --partition 0 /));
      await this.#expectEnds('kept-id', [0, 1]);
      await this.#expectMembers();
    });
    const { stdout } = await new Host(cluster.site, 5).ssh('systemctl is-active naru-service@schema-registry');
    this.#results.check('the successor runs the schema registry', stdout.trim() === 'active', stdout);
  }

  /** The old host is alive at first, and then a second coordinator is down. */
  async checkRefusals(old: Host): Promise<void> {
    const [, , third] = this.#cluster.hosts as [Host, Host, Host];
    await this.#expectFailure('replace-host', /Coordinator 2 runs at naru-2.*Broker 2 runs at naru-2/);
    await old.powerOff();
    await third.must('systemctl stop naru-coordinator');
    await this.#expectFailure('replace-host', /Nothing was changed, because the coordinators have no leader/);
    await third.must(`systemctl start naru-coordinator; until ${quorumStatus}; do sleep 1; done`);
  }

  /** A host that is believed to be dead still runs, and so keeps even its single replicas. */
  async withLiveHost(): Promise<void> {
    const [id] = [...this.#ids.values()] as [number];
    await this.#fill('alive', `${id}`);
    await this.#underLoad(async () => {
      const old = await this.#exchange(id, 7, 7);
      const { output } = await this.#cluster.play('replace-host');
      const isNamed = output.includes(`STILL RUNS (coordinator ${id}, broker ${id})`);
      this.#results.check('the nodes that still run are named', isNamed, output.slice(-600));
      await old.powerOff();
      await this.#expectEnds('alive', [1]);
      await this.#expectReplicas('the old broker has no replicas', id, 0);
    });
  }

  /** The single steps of the manual, for a dead host. */
  async stepByStep(): Promise<void> {
    const cluster = this.#cluster;
    await this.#underLoad(async () => {
      await (await this.#exchange(3, 6, 6)).powerOff();
      await this.#paste(await this.#expectFailure('checks', /Coordinator 3 is in the quorum/));
      const { output } = await cluster.play('site', '-eallow_unlisted_nodes=true');
      this.#results.check(
        'site.yml postpones the restarts',
        /NOT RESTARTED.*drain 3 /.test(output),
        output.slice(-600),
      );
      // The earlier steps have left two partitions whose only replica is on this broker.
      const advice = await this.#expectFailure('checks', /not in the inventory: 3\./);
      const refusal = await this.#paste(advice).then(() => 'the drain has succeeded', String);
      const giveUp = /sudo \S+ drain 3 (?:\S+ ){4}--give-up=kept-id-1 --give-up=single-3$/.exec(refusal)?.[0];
      this.#results.check('the drain offers to give up only the lost partitions', giveUp !== undefined, refusal);
      await this.#paste(`on ${this.#hosts[0]?.name}: ${giveUp}`);
      await this.#tool('kafka-cluster', 'unregister', '--id', '3');
      await cluster.play('site');
      await this.#expectReplicas('the dead broker has no replicas', 3, 0);
    });
  }

  /** Starts a successor and puts it in the place of a host in the inventory. Returns the old host. */
  async #exchange(oldId: number, number: number, id: number): Promise<Host> {
    const old = this.#hosts.find((host) => this.#ids.get(host) === oldId) as Host;
    const successor = new Host(this.#cluster.site, number);
    await successor.start();
    this.#cluster.edit((text) =>
      text.replaceAll(old.name, successor.name).replace(`node_id=${oldId}`, `node_id=${id}`),
    );
    this.#ids.set(successor, id).delete(old);
    return old;
  }

  get #hosts(): readonly Host[] {
    return [...this.#ids.keys()];
  }

  get #connection(): string[] {
    return this.#cluster.connection('secure').with(1, this.#hosts.map(({ name }) => `${name}:9094`).join(','));
  }

  #tool(...argv: string[]): Promise<string> {
    return this.#cluster.site.world.must(launcher('naru'), ...argv, ...this.#connection);
  }

  /** Creates a topic with one record in each partition. */
  async #fill(topic: string, assignment: string): Promise<void> {
    await this.#tool('topics', '--create', '--topic', topic, '--replica-assignment', assignment);
    const count = assignment.split(',').length;
    const producer = [launcher('naru'), 'console-producer', '--topic', topic, ...this.#connection];
    const property = ['--producer-property', 'partitioner.class=round-robin'];
    await this.#cluster.site.world.must('sh', '-c', `seq ${count} | "$@"`, 'sh', ...producer, ...property);
    await this.#expectEnds(topic, Array(count).fill(1));
  }

  async #underLoad(operate: () => Promise<void>): Promise<void> {
    const { world } = this.#cluster.site;
    const host = { must: world.must.bind(world), start: world.start.bind(world), recordsPerSecond: 50 };
    const load = await Load.start(host, this.#connection);
    await operate();
    const behind = await this.#tool('topics', '--describe', '--under-replicated-partitions');
    this.#results.check('all replicas are in sync', behind.trim() === '', behind);
    const faults = await load.stop();
    this.#results.say(`${load.acknowledged} writes were acknowledged`);
    this.#results.check('no write failed or was lost, duplicated or reordered', faults.length === 0, faults.join('; '));
  }

  /** Returns the output from the failure on. */
  async #expectFailure(name: string, pattern: RegExp): Promise<string> {
    const { isGood, output, warnings } = await this.#cluster.refuse(name, (text) => text);
    const failure = output.slice(output.search(/^(?:fatal|failed): /m));
    const isExpected = !isGood && pattern.test(failure);
    this.#results.check(`${name}.yml fails with ${pattern.source}`, isExpected, output.slice(-1_500));
    this.#results.check(`${name}.yml causes no warning`, warnings.length === 0, warnings.join(' '));
    if (!isExpected) throw new Error(`${name}.yml has another result`);
    return failure;
  }

  /** Runs the commands of a message on the host that it names. */
  async #paste(advice: string): Promise<void> {
    const [, name] = /on (naru-\d\.example\.com)/.exec(advice) ?? [];
    const host = this.#hosts.find((each) => each.name === name) as Host;
    for (const [command] of advice.matchAll(/sudo [^`"]*/g)) await host.must(`runuser -u admin -- ${command}`);
  }

  async #expectEnds(topic: string, ends: readonly number[]): Promise<void> {
    const found = await this.#tool('get-offsets', '--topic', topic);
    const expected = ends.map((end, partition) => `${topic}:${partition}:${end}\n`).join('');
    this.#results.check(`the partitions of ${topic} have ${ends.join(', ')} records`, found === expected, found);
  }

  async #expectReplicas(what: string, broker: number, count: number): Promise<void> {
    const own = (await this.#tool('topics', '--describe')).match(new RegExp(`.*Replicas: \\S*${broker}.*`, 'g')) ?? [];
    this.#results.check(what, own.length === count, own.join('\n'));
  }

  async #expectMembers(): Promise<void> {
    const ids = [...this.#ids.values()].sort();
    const quorum = await (this.#hosts[0] as Host).must(quorumStatus);
    const voters = quorum.match(/(?<=^coordinator )\d+(?= .* voter +(?:leader|follower))/gm);
    const hasOnlyVoters = `${voters}` === `${ids}` && quorum.trim().split('\n').length === ids.length;
    this.#results.check(`the coordinators are ${ids.join(', ')}`, hasOnlyVoters, quorum);
    const brokers = await this.#tool('kafka-cluster', 'list-endpoints', '--include-fenced-brokers');
    this.#results.check(`the brokers are ${ids.join(', ')}`, `${brokers.match(/^\d+/gm)}` === `${ids}`, brokers);
  }
}
