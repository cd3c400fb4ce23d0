import { execFileSync } from 'node:child_process';

/** The only address family of a network. */
export type Family = 'IPv4' | 'IPv6';

/** The address of the namespace `host` in an IPv4 network. */
export const hostAddress = '10.0.0.1';

/** Network namespaces that can reach only each other. */
export class PodNetwork {
  readonly #name = `naru-pods-${process.pid}`;
  readonly #namespaces: string[] = [];
  readonly #family: Family;
  #lastHost = 0;

  constructor(family: Family) {
    this.#family = family;
    this.#add(this.#name);
    ip('-n', this.#name, 'link', 'add', 'bridge', 'type', 'bridge');
    this.#assign(this.#name, 'bridge');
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
    ip('-n', namespace, 'address', 'flush', 'dev', 'eth0', 'scope', 'global');
    return this.#assign(namespace, 'eth0');
  }

  remove(): void {
    for (const namespace of this.#namespaces.toReversed()) ip('netns', 'delete', namespace);
  }

  #assign(namespace: string, device: string): string {
    const host = ++this.#lastHost;
    const address = this.#family === 'IPv6' ? `fd00::${host.toString(16)}` : `10.0.${host >> 8}.${host & 255}`;
    // Without nodad, an IPv6 address is unusable until the kernel has searched the network for a duplicate.
    const parameters = this.#family === 'IPv6' ? [`${address}/64`, 'nodad'] : [`${address}/16`];
    ip('-n', namespace, 'address', 'add', ...parameters, 'dev', device);
    return address;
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
