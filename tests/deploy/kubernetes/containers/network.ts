import { execFileSync } from 'node:child_process';

/** Network namespaces that can reach only each other. */
export class PodNetwork {
  readonly #name = `naru-pods-${process.pid}`;
  readonly #namespaces: string[] = [];
  #lastHost = 1;

  constructor() {
    this.#add(this.#name);
    ip('-n', this.#name, 'link', 'add', 'bridge', 'type', 'bridge');
    ip('-n', this.#name, 'address', 'add', '10.0.0.1/16', 'dev', 'bridge');
    ip('-n', this.#name, 'link', 'set', 'bridge', 'up');
  }

  /** The namespace from which a kubelet would send its probes. */
  get host(): string {
    return this.#name;
  }

  /** Creates a namespace, connected by one interface. Returns its name. */
  add(pod: string): string {
    const namespace = `${this.#name}-${pod}`;
    this.#add(namespace);
    const port = `port${this.#namespaces.length}`;
    ip('-n', this.#name, 'link', 'add', port, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', namespace);
    ip('-n', this.#name, 'link', 'set', port, 'master', 'bridge', 'up');
    ip('-n', namespace, 'link', 'set', 'eth0', 'up');
    return namespace;
  }

  /** Assigns a previously unused address to a namespace, as Kubernetes does for a restarted pod. */
  renew(namespace: string): string {
    this.#lastHost++;
    const address = `10.0.${this.#lastHost >> 8}.${this.#lastHost & 255}`;
    ip('-n', namespace, 'address', 'flush', 'dev', 'eth0');
    ip('-n', namespace, 'address', 'add', `${address}/16`, 'dev', 'eth0');
    return address;
  }

  remove(): void {
    for (const namespace of this.#namespaces.toReversed()) ip('netns', 'delete', namespace);
  }

  #add(namespace: string): void {
    ip('netns', 'add', namespace);
    this.#namespaces.push(namespace);
    ip('-n', namespace, 'link', 'set', 'lo', 'up');
  }
}

function ip(...args: readonly string[]): void {
  execFileSync('ip', args, { stdio: ['ignore', 'ignore', 'inherit'] });
}
