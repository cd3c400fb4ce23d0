import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Output } from '../../harness/processes.ts';
import { type Host, type Site, sshOptions } from './host.ts';
import { cache } from './image.ts';

const directory = join(import.meta.dirname, '..', '..', '..', 'deploy', 'ansible');
/** The output of the last run of each playbook. */
export const logs = join(cache, 'logs');
const timeoutMs = 1_800_000;

/** The contents of an operator's inventory. */
export interface Inventory {
  readonly coordinators: readonly Host[];
  readonly brokers: readonly Host[];
  /** Variables for all hosts, which override the test's defaults. An undefined variable is omitted. */
  readonly variables: Readonly<Record<string, string | undefined>>;
}

export interface Played {
  readonly isGood: boolean;
  /** Number of changes on all hosts. */
  readonly changed: number;
  readonly seconds: number;
  readonly output: string;
  /** The playbook's failure message. */
  readonly reason: string;
}

/** Runs the playbooks of deploy/ansible as an operator does: with an inventory, over ssh. */
export class Playbooks {
  readonly #site: Site;
  readonly #releases: string;

  /** `releases` is the folder with the archives and their SHA256SUMS. */
  constructor(site: Site, releases: string) {
    this.#site = site;
    this.#releases = releases;
  }

  async play(name: string, inventory: Inventory, ...argv: string[]): Promise<Played> {
    const file = join(this.#site.world.folder, 'inventory');
    writeFileSync(file, this.#text(inventory));
    const began = performance.now();
    const command = ['ansible-playbook', '-i', file, `${name}.yml`, ...argv];
    // A machine that is busy with other tests responds slowly.
    const env = { ANSIBLE_NOCOLOR: '1', ANSIBLE_HOST_KEY_CHECKING: 'False', ANSIBLE_TIMEOUT: '120' };
    const output = await this.#site.world.run(command, { cwd: directory, env, timeoutMs });
    const seconds = (performance.now() - began) / 1000;
    mkdirSync(logs, { recursive: true });
    writeFileSync(join(logs, `${name}.txt`), `${output.stdout}${output.stderr}`);
    return { ...resultOf(output), seconds };
  }

  #text({ coordinators, brokers, variables }: Inventory): string {
    const all = {
      ansible_user: 'admin',
      ansible_become: 'true',
      ansible_ssh_common_args: `'${sshOptions(this.#site).join(' ')}'`,
      cluster_name: 'test',
      naru_releases: this.#releases,
      ...variables,
    };
    const lines = Object.entries(all).filter(([, value]) => value !== undefined);
    return [
      '[coordinators]',
      ...coordinators.map(({ name }) => name),
      '[brokers]',
      ...brokers.map(({ name }) => name),
      '[all:vars]',
      ...lines.map(([key, value]) => `${key}=${value}`),
      '',
    ].join('\n');
  }
}

function resultOf({ status, stdout, stderr }: Output): Omit<Played, 'seconds'> {
  const changed = [...stdout.matchAll(/ changed=(\d+) /g)].reduce((sum, [, count]) => sum + Number(count), 0);
  const output = `${stdout}${stderr}`;
  const messages = new Set([...output.matchAll(/"msg": "((?:[^"\\]|\\.)*)"/g)].map(([, message]) => message));
  const error = /^(?:fatal|ERROR!|error).*$/m.exec(output)?.[0];
  return { isGood: status === 0, changed, output, reason: [...messages].join(' ') || error || output.slice(-300) };
}
