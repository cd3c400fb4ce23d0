import { join } from 'node:path';
import { lastLine } from '../../harness/processes.ts';
import { inventoryOfManual, withVariables } from '../ansible/manual.ts';
import type { Played } from '../ansible/output.ts';
import type { Results } from '../part.ts';
import { Host, type Site } from './host.ts';
import type { Playbooks } from './playbooks.ts';

const bin = join(import.meta.dirname, '..', '..', '..', 'bin');
const settleMs = 120_000;

/** `secure` uses TLS and authentication, and `plaintext` uses neither. */
export type Access = 'secure' | 'plaintext';

/** The releases of a cluster: the folder with the archives, and the version if it is not that of the manual. */
export type ReleaseVariables = { readonly naru_releases: string; readonly naru_version?: string };

/** Three hosts, each with a coordinator and a broker, which the playbooks set up. */
export class Cluster {
  readonly hosts: readonly Host[];
  readonly site: Site;
  readonly #playbooks: Playbooks;
  readonly #results: Results;
  /** The folder that the playbooks create next to the inventory. */
  readonly securityFolder: string;
  #inventory: string;

  constructor(site: Site, playbooks: Playbooks, release: ReleaseVariables, results: Results) {
    this.site = site;
    this.hosts = [1, 2, 3].map((number) => new Host(site, number));
    this.securityFolder = join(site.world.folder, 'naru-security');
    this.#playbooks = playbooks;
    this.#results = results;
    // The hosts see all cores of this machine, and would each start a broker for every core.
    this.#inventory = withVariables(inventoryOfManual, { ...release, brokers_per_host: '1' });
  }

  /**
   * Returns the connection arguments for tools. Like an operator, the test uses the file that the playbooks write next
   * to the inventory.
   */
  connection(access: Access): string[] {
    const port = access === 'secure' ? 9094 : 9092;
    const servers = this.hosts.map(({ name }) => `${name}:${port}`).join(',');
    const settings = join(this.securityFolder, 'client.properties');
    return ['--bootstrap-server', servers, ...(access === 'secure' ? ['--command-config', settings] : [])];
  }

  /** Changes the inventory of all later runs. */
  edit(change: (inventory: string) => string): void {
    this.#inventory = change(this.#inventory);
  }

  /** Changes the playbooks of all later runs. */
  usePlaybooks(folder: string): void {
    this.#playbooks.folder = folder;
  }

  addGroup(group: string, hosts: readonly Host[]): void {
    this.#inventory += `[${group}]\n${hosts.map(({ name }) => `${name}\n`).join('')}`;
  }

  monitorFrom({ name }: Host): void {
    this.#inventory = this.#inventory.replace('[monitoring]\n', `$&${name}\n`);
  }

  /**
   * Runs a playbook that must succeed. Throws otherwise, because the subsequent checks would test a cluster in an
   * unexpected state.
   */
  async play(name: string, ...argv: string[]): Promise<Played> {
    const began = performance.now();
    const played = await this.#playbooks.play(name, this.#inventory, ...argv);
    const seconds = (performance.now() - began) / 1000;
    const { changed, reason, isGood, warnings } = played;
    this.#results.check(`${name}.yml succeeds`, isGood, `${reason} (${this.#playbooks.logOf(name)})`);
    if (!isGood) throw new Error(`${name}.yml failed`);
    this.#results.check(`${name}.yml causes no warning`, warnings.length === 0, warnings.join(' '));
    this.#results.say(`${name}.yml took ${seconds.toFixed(0)} s and made ${changed} changes`);
    return played;
  }

  /** Runs a playbook that may reject the edited inventory. */
  refuse(name: string, edit: (inventory: string) => string, ...argv: string[]): Promise<Played> {
    return this.#playbooks.play(name, edit(this.#inventory), ...argv);
  }

  /** Runs a playbook until its output matches `pattern`. */
  async interrupt(name: string, pattern: RegExp, ...argv: string[]): Promise<void> {
    const { output, reason } = await this.#playbooks.interrupt(name, this.#inventory, pattern, ...argv);
    this.#results.check(`${name}.yml is interrupted at ${pattern.source}`, pattern.test(output), reason);
  }

  async upgrade(version: string): Promise<void> {
    this.#inventory = withVariables(this.#inventory, { naru_version: version });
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
