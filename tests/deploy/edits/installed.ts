/** A cluster on hosts, with records that must remain readable. */
import { X509Certificate } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { lastLine, launcher, type Output } from '../../harness/processes.ts';
import type { Played } from '../ansible/output.ts';
import type { Cluster } from '../hosts/cluster.ts';
import type { Host } from '../hosts/host.ts';
import type { Target, Variables } from './edit.ts';

const recordCount = 60;

export class Installed {
  /** The topics that have records. */
  readonly topics: Set<string> = new Set();
  readonly #cluster: Cluster;
  #created = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async install(): Promise<void> {
    await Promise.all(this.#cluster.hosts.map((host) => host.start()));
    await this.#cluster.play('site');
    await this.fill('triple', '--replication-factor 3');
    await this.fill('single', '--replication-factor 1');
  }

  /** Creates a topic as `admin`, and writes to each of its partitions. */
  async fill(topic: string, options = ''): Promise<void> {
    for (const line of [
      `kafka-topics.sh --create --topic ${topic} --partitions 6 ${options}`,
      `kafka-verifiable-producer.sh --topic ${topic} --max-messages ${recordCount} --repeating-keys ${recordCount}`,
    ]) {
      const { status, stderr } = await this.tool(line);
      if (status !== 0) throw new Error(`${line}: ${lastLine(stderr)}`);
    }
    this.topics.add(topic);
  }

  /** The target for the edits of one playbook. `base` has the variables with which that playbook has run. */
  target(playbook: string, base: Variables = {}): Target {
    return {
      play: (variables) => this.play(playbook, { ...base, ...variables }),
      state: () => this.state(),
      evidence: () => this.#evidence(),
      faults: () => this.faults(),
    };
  }

  /** The variables apply to all hosts, and `own` adds some for one host. They override the inventory. */
  play(line: string, variables: Variables, own?: readonly [Host, Variables]): Promise<Played> {
    const { hosts, site } = this.#cluster;
    const write = (folder: string, name: string, values: Variables): void => {
      mkdirSync(join(site.world.folder, folder), { recursive: true });
      writeFileSync(join(site.world.folder, folder, `${name}.yml`), JSON.stringify(values));
    };
    write('group_vars', 'all', variables);
    for (const host of hosts) write('host_vars', host.name, { ...variables, ...(host === own?.[0] ? own[1] : {}) });
    const removed = Object.keys(variables).filter((name) => variables[name] === undefined);
    const without = (text: string, name: string): string => text.replaceAll(new RegExp(`\\b${name}=\\S*`, 'g'), '');
    const [name = '', ...argv] = (line.match(/'.*?'|\S+/g) ?? []).map((word) => word.replaceAll("'", ''));
    return this.#cluster.refuse(name, (inventory) => removed.reduce(without, inventory), ...argv);
  }

  /** The files that the playbooks write, the directories of the nodes, and their processes. */
  async state(): Promise<string[]> {
    const { hosts, site, securityFolder } = this.#cluster;
    const list = `find /etc /usr/local -xdev -maxdepth 4 ! -type d -printf "%p %C@\\n"
      find /data /srv /mnt -maxdepth 3 -type d ! -path "*/broker-*/*" ! -path "*/coordinator/*"
      systemctl show --property MainPID "naru-*.service" "prom*.service" "grafana*.service"`;
    const ofHosts = hosts.map(async (host) => (await host.ssh(list)).stdout.replaceAll(/^/gm, `${host.name} `));
    const ofControl = site.world.must('find', securityFolder, '-type', 'f', '-printf', '%p %C@\\n');
    return (await Promise.all([...ofHosts, ofControl])).join('\n').split('\n');
  }

  /** Lets `admin` fill a further topic with the default settings, and reads all topics. */
  async faults(): Promise<string[]> {
    const faults: string[] = [];
    await this.fill(`added-${++this.#created}`).catch(({ message }: Error) => faults.push(message));
    for (const topic of this.topics) {
      const options = `--topic ${topic} --from-beginning --max-messages ${recordCount} --timeout-ms 30000`;
      const { stdout } = await this.tool(`kafka-console-consumer.sh ${options}`);
      const count = new Set(stdout.match(/^\d+$/gm)).size;
      if (count !== recordCount) faults.push(`${count} of ${recordCount} records of ${topic} can be read`);
    }
    return faults;
  }

  tool(line: string): Promise<Output> {
    const [name = '', ...argv] = line.trim().split(' ');
    return this.#cluster.site.world.run([launcher(name), ...argv, ...this.#cluster.connection('secure')]);
  }

  async #evidence(): Promise<string> {
    const { hosts, securityFolder } = this.#cluster;
    const files =
      '/etc/naru*/*.properties /etc/naru/metrics.token /etc/naru-*.yml /etc/systemd/system/*.d/ansible.conf';
    const ofHost = await (hosts[0] as Host).ssh(`cat ${files} /etc/systemd/system/prometheus.service; ls /etc`);
    const [certificate, password] = ['broker-1.pem', 'password'].map((name) =>
      readFileSync(join(securityFolder, name)),
    );
    const users = await this.tool('kafka-configs.sh --describe --entity-type users');
    return [ofHost.stdout, new X509Certificate(certificate as Buffer).subjectAltName, password, users.stdout].join(
      '\n',
    );
  }
}
