import { join } from 'node:path';
import type { Output } from '../../harness/processes.ts';

export const playbookFolder = join(import.meta.dirname, '..', '..', '..', 'deploy', 'ansible');

/** The environment of every run. Facts are not injected as variables, because Ansible will stop injecting them. */
export const ansibleEnvironment = { ANSIBLE_NOCOLOR: '1', ANSIBLE_INJECT_FACT_VARS: 'False' };

/** The result of `ansible-playbook`. */
export interface Played {
  readonly isGood: boolean;
  /** Number of changes on all hosts. */
  readonly changed: number;
  readonly output: string;
  /** The playbook's failure message. */
  readonly reason: string;
  /** Ansible's warnings, including those about deprecated features. */
  readonly warnings: readonly string[];
}

export function resultOf({ status, stdout, stderr }: Output): Played {
  const changed = [...stdout.matchAll(/ changed=(\d+) /g)].reduce((sum, [, count]) => sum + Number(count), 0);
  const output = `${stdout}${stderr}`;
  const messages = new Set([...output.matchAll(/"msg": "((?:[^"\\]|\\.)*)"/g)].map(([, message]) => message));
  const error = /^(?:fatal|\[?ERROR|error).*$/m.exec(output)?.[0];
  const warnings = [...new Set(output.match(/^\[(?:DEPRECATION )?WARNING\].*$/gm))];
  const reason = [...messages].join(' ') || error || output.slice(-300);
  return { isGood: status === 0, changed, output, reason, warnings };
}
