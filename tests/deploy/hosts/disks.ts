/** Follows the procedures of docs/operations/ansible-disks.md on block devices, with the mistakes near them. */
import { codeBlocks, read } from '../../manual/pages.ts';
import { createVolume } from '../aws/machines.ts';
import { expectRefusal, type Variables } from '../edits/edit.ts';
import { Installed } from '../edits/installed.ts';
import type { Results } from '../part.ts';
import type { Cluster } from './cluster.ts';
import type { Host } from './host.ts';

const blocks = codeBlocks(read('docs/operations/ansible-disks.md')).filter(({ language }) => language === 'sh');
const [copy = '', move = '', giveUp = ''] = blocks.map(({ code }) => code.replace(/ansible-playbook (\w+).yml/, '$1'));
const disks = [1, 2].map((number) => ({ device: `/dev/disk/by-id/disk${number}`, mount: `/data/naru/disk${number}` }));
const using = (format_disks: typeof disks): Variables => ({
  format_disks,
  data_dirs: format_disks.map(({ mount }) => mount),
});

export async function checkDisks(cluster: Cluster, results: Results): Promise<void> {
  const operator = new Operator(cluster, results);
  await operator.installed.install();
  await moveToOtherDisks(operator, cluster);
  await giveUpFailedDisk(operator, cluster);
  await mistakeStoppedCluster(operator, cluster);
}

async function moveToOtherDisks(operator: Operator, cluster: Cluster): Promise<void> {
  const { host } = operator;
  for (const [index, { device }] of disks.entries()) {
    const numbers = await createVolume(cluster.site.world, `disk${index}`);
    const node = `/dev/loop${Number(numbers.split(' ')[1])}`;
    await host.must(`mknod ${node} b ${numbers}; mkdir -p /dev/disk/by-id; ln -s ${node} ${device}`);
  }
  // Ansible warns when it creates this directory for the change of /etc/fstab.
  await host.must('mkdir -p ~/.ansible/tmp');
  await operator.run(move, { format_disks: disks });
  await host.must('cp -a /data/naru/broker-2 /data/naru/disk1/; systemctl stop naru-broker@2');
  await operator.refuse('an outdated copy', move, using(disks), /broker-2 has data in \/data\/naru\/broker-2, but/);
  await host.must('rm -r /data/naru/disk1/broker-2');
  await host.must(copy);
  await operator.run(move, using(disks));
  await host.must('rm -r /data/naru/coordinator /data/naru/broker-2');
  await operator.expectAllRecords('the move to other disks');
}

async function giveUpFailedDisk(operator: Operator, cluster: Cluster): Promise<void> {
  const { host, installed } = operator;
  // The second disk has the fewest replicas, and therefore receives the new ones.
  await installed.fill('spared', '--replication-factor 1');
  await host.must('systemctl kill --signal KILL "naru-*"; systemctl stop "naru-*"; umount /data/naru/disk1');
  await host.must('sed -i /disk1/d /etc/fstab; systemctl daemon-reload; systemctl start naru-broker@2');
  const unmounted = { ...using(disks), format_disks: disks.slice(1) };
  await operator.refuse('an unmounted disk', move, unmounted, /on the disk at \/data\/naru\/disk1, but that path/);
  const remaining = using(disks.slice(1));
  await operator.refuse('a lost disk', move, remaining, /has used \/data\/naru\/disk1\/broker-2, .*give_up_dirs/);
  await operator.run(giveUp, remaining);
  await cluster.expectAllInSync();
  installed.topics.delete('single');
  await operator.expectAllRecords('a failed disk is given up');
  await installed.tool('kafka-leader-election.sh --election-type unclean --all-topic-partitions');
  const { changed } = await operator.run('site', remaining);
  operator.results.check('the next run needs no flag, and changes nothing', changed === 0, `${changed} changes`);
}

async function mistakeStoppedCluster(operator: Operator, { hosts }: Cluster): Promise<void> {
  const [own, other] = [using(disks.slice(1)), { data_dirs: ['/mnt/naru'] }];
  for (const host of hosts) await host.must('systemctl stop "naru-*"');
  const namesBoth = /has data in \/data\/naru\/coordinator, but the inventory gives it \/mnt\/naru\/coordinator/;
  await operator.refuse('other data_dirs for a stopped cluster', 'site', other, namesBoth, other);
  for (const host of hosts) await host.must('cd /data/naru; [ ! -d disk2 ] || cd disk2; mkdir .away; mv [bc]* .away');
  await operator.refuse('a cluster that has lost all data', 'site', own, /would start a new, empty cluster/);
  await operator.run('reset-data -edelete_all_data_of=naru', own);
  await operator.run('checks', other, other);
}

/** Edits the variables of the second host. */
class Operator {
  readonly installed: Installed;
  readonly host: Host;
  readonly results: Results;

  constructor(cluster: Cluster, results: Results) {
    this.installed = new Installed(cluster);
    this.host = cluster.hosts[1] as Host;
    this.results = results;
  }

  async run(line: string, own: Variables, all: Variables = {}): Promise<{ changed: number }> {
    const played = await this.installed.play(line, all, [this.host, own]);
    if (!played.isGood) throw new Error(`${line}: ${played.reason}`);
    this.results.check(`${line.trim()} succeeds without a warning`, played.warnings.length === 0, `${played.warnings}`);
    return played;
  }

  refuse(what: string, line: string, own: Variables, message: RegExp, all: Variables = {}): Promise<void> {
    const target = {
      play: () => this.installed.play(line, all, [this.host, own]),
      state: () => this.installed.state(),
    };
    return expectRefusal(target, all, [[what, message]], this.results);
  }

  async expectAllRecords(what: string): Promise<void> {
    const faults = await this.installed.faults();
    this.results.check(`the records are readable after ${what}`, faults.length === 0, faults.join('; '));
  }
}
