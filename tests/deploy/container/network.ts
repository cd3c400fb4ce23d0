import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { removeWithRun } from '../../harness/guardian/run.ts';

/** Network namespaces that can reach only each other. */
export class Network {
  readonly #name = `naru-containers-${randomUUID()}`;
  readonly #namespaces: string[] = [];
  #lastHost = 0;

  constructor() {
    this.#add(this.#name);
    ip('-n', this.#name, 'link', 'add', 'bridge', 'type', 'bridge');
    this.#assign(this.#name, 'bridge');
    ip('-n', this.#name, 'link', 'set', 'bridge', 'up');
  }

  /** Creates a namespace, connected by one interface. Returns its name. */
  add(container: string): string {
    const namespace = `${this.#name}-${container}`;
    this.#add(namespace);
    const port = `port${this.#namespaces.length}`;
    ip('-n', this.#name, 'link', 'add', port, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', namespace);
    ip('-n', this.#name, 'link', 'set', port, 'master', 'bridge', 'up');
    ip('-n', namespace, 'link', 'set', 'eth0', 'up');
    return namespace;
  }

  /** Assigns a previously unused address to a namespace, as Compose does for a replaced container. */
  renew(namespace: string): string {
    ip('-n', namespace, 'address', 'flush', 'dev', 'eth0', 'scope', 'global');
    return this.#assign(namespace, 'eth0');
  }

  remove(): void {
    for (const namespace of this.#namespaces.toReversed()) ip('netns', 'delete', namespace);
  }

  #assign(namespace: string, device: string): string {
    const address = `10.0.0.${++this.#lastHost}`;
    ip('-n', namespace, 'address', 'add', `${address}/24`, 'dev', device);
    return address;
  }

  #add(namespace: string): void {
    removeWithRun(`/run/netns/${namespace}`);
    ip('netns', 'add', namespace);
    this.#namespaces.push(namespace);
    ip('-n', namespace, 'link', 'set', 'lo', 'up');
  }
}

function ip(...args: readonly string[]): void {
  execFileSync('ip', args, { stdio: ['ignore', 'ignore', 'inherit'] });
}
