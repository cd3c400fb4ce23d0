import { join } from 'node:path';
import { lastLine } from '../../harness/processes.ts';
import type { Results } from '../part.ts';
import { Host, type Site } from './host.ts';
import { type Inventory, logs, Playbooks, type Played } from './playbooks.ts';
import type { Releases } from './releases.ts';

const bin = join(import.meta.dirname, '..', '..', '..', 'bin');
const settleMs = 120_000;

/** `secure` uses TLS and authentication, and `plaintext` uses neither. */
export type Access = 'secure' | 'plaintext';

/** Three hosts, each with a coordinator and a broker, which the playbooks set up. */
export class Cluster {
  readonly hosts: readonly Host[];
  readonly site: Site;
  readonly #playbooks: Playbooks;
  readonly #results: Results;
  #version: string;

  constructor(site: Site, releases: Releases, version: string, results: Results) {
    this.site = site;
    this.hosts = [1, 2, 3].map((number) => new Host(site, number));
    this.#playbooks = new Playbooks(site, releases.folder);
    this.#results = results;
    this.#version = version;
  }

  /**
   * Returns the connection arguments for tools. Like an operator, the test uses the file that the playbooks write next
   * to the inventory.
   */
  connection(access: Access): string[] {
    const port = access === 'secure' ? 9094 : 9092;
    const servers = this.hosts.map(({ name }) => `${name}:${port}`).join(',');
    const settings = join(this.site.world.folder, 'test-security', 'client.properties');
    return ['--bootstrap-server', servers, ...(access === 'secure' ? ['--command-config', settings] : [])];
  }

  inventory(changes: Partial<Inventory> = {}): Inventory {
    const variables = { naru_version: this.#version, brokers_per_host: '1', ...changes.variables };
    return { coordinators: this.hosts, brokers: this.hosts, ...changes, variables };
  }

  /**
   * Runs a playbook that must succeed. Throws otherwise, because the subsequent checks would test a cluster in an
   * unexpected state.
   */
  async play(name: string, ...argv: string[]): Promise<Played> {
    const played = await this.#playbooks.play(name, this.inventory(), ...argv);
    const { seconds, changed, reason, isGood } = played;
    this.#results.check(`${name}.yml succeeds`, isGood, `${reason} (${join(logs, `${name}.txt`)})`);
    if (!isGood) throw new Error(`${name}.yml failed`);
    this.#results.say(`${name}.yml took ${seconds.toFixed(0)} s and made ${changed} changes`);
    return played;
  }

  /** Runs a playbook that must reject the inventory. */
  refuse(name: string, changes: Partial<Inventory>): Promise<Played> {
    return this.#playbooks.play(name, this.inventory(changes));
  }

  async upgrade(version: string): Promise<void> {
    this.#version = version;
    await this.play('rolling-upgrade');
  }

  async expectNoChange(): Promise<void> {
    const { changed, output } = await this.play('site');
    const tasks = output.split('\nTASK ').filter((task) => /^changed:/m.test(task));
    this.#results.check('another run of site.yml changes nothing', changed === 0, tasks.join('; ').slice(0, 400));
  }

  /** Resolves when every partition has all its replicas in sync. */
  async expectAllInSync(access: Access = 'secure'): Promise<void> {
    const argv = [...this.connection(access), '--describe', '--under-replicated-partitions'];
    const deadline = performance.now() + settleMs;
    for (;;) {
      const { status, stdout, stderr } = await this.site.world.run([join(bin, 'kafka-topics.sh'), ...argv]);
      const isDone = status === 0 && stdout.trim() === '';
      if (isDone || performance.now() > deadline) {
        this.#results.check('all replicas are in sync', isDone, lastLine(stdout || stderr));
        return;
      }
    }
  }
}
