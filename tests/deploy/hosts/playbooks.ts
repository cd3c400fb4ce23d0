import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ansibleEnvironment, type Played, playbookFolder, resultOf } from '../ansible/output.ts';
import type { Ansible } from '../ansible/versions.ts';
import { type Site, sshOptions } from './host.ts';
import { cache } from './image.ts';

const timeoutMs = 1_800_000;

/** Runs the playbooks of deploy/ansible as an operator does: with an inventory, over ssh. */
export class Playbooks {
  readonly #site: Site;
  readonly #ansible: Ansible;

  constructor(site: Site, ansible: Ansible) {
    this.#site = site;
    this.#ansible = ansible;
  }

  /** Returns the file with the output of the last run of a playbook. */
  logOf(name: string): string {
    return join(cache, 'logs', this.#ansible.version, `${name}.txt`);
  }

  async play(name: string, inventory: string, ...argv: string[]): Promise<Played> {
    const file = join(this.#site.world.folder, 'inventory');
    writeFileSync(file, inventory);
    const command = [this.#ansible.playbook, '-i', file, `${name}.yml`, ...argv];
    const env = {
      ...ansibleEnvironment,
      ANSIBLE_HOST_KEY_CHECKING: 'False',
      ANSIBLE_SSH_COMMON_ARGS: sshOptions(this.#site).join(' '),
      // A machine that is busy with other tests responds slowly.
      ANSIBLE_TIMEOUT: '120',
    };
    const played = resultOf(await this.#site.world.run(command, { cwd: playbookFolder, env, timeoutMs }));
    mkdirSync(join(this.logOf(name), '..'), { recursive: true });
    writeFileSync(this.logOf(name), played.output);
    return played;
  }
}
