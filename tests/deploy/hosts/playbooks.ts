import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Output } from '../../harness/processes.ts';
import { ansibleEnvironment, type Played, playbookFolder, resultOf } from '../ansible/output.ts';
import type { Ansible } from '../ansible/versions.ts';
import { type Site, sshOptions } from './host.ts';
import { cache } from './image.ts';

const timeoutMs = 1_800_000;

/** Runs the playbooks of deploy/ansible as an operator does: with an inventory, over ssh. */
export class Playbooks {
  folder: string = playbookFolder;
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
    const { command, env } = this.#prepare(name, inventory, argv);
    return this.#record(name, await this.#site.world.run(command, { cwd: this.folder, env, timeoutMs }));
  }

  /** Terminates the run as soon as its output matches `pattern`. */
  async interrupt(name: string, inventory: string, pattern: RegExp, ...argv: string[]): Promise<Played> {
    const { command, env } = this.#prepare(name, inventory, argv);
    const variables = Object.entries({ ...env, PYTHONUNBUFFERED: '1' }).map(([key, value]) => `${key}=${value}`);
    const running = this.#site.world.start(['env', ...variables, ...command], this.folder);
    let stdout = '';
    await new Promise<void>((resolve) => {
      for (const stream of [running.process.stdout, running.process.stderr]) {
        stream?.on('data', (bytes: Buffer) => {
          stdout += bytes.toString();
          if (pattern.test(stdout) || /^(?:PLAY RECAP|\[?ERROR)/m.test(stdout)) resolve();
        });
      }
    });
    return this.#record(name, { status: (await running.stop()) ?? 1, stdout, stderr: '' });
  }

  #prepare(name: string, inventory: string, argv: readonly string[]) {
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
    return { command, env };
  }

  #record(name: string, output: Output): Played {
    const played = resultOf(output);
    mkdirSync(join(this.logOf(name), '..'), { recursive: true });
    writeFileSync(this.logOf(name), played.output);
    return played;
  }
}
