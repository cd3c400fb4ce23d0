import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Agent } from '../../tests/harness/faults/agent.ts';
import { NamespaceNetwork } from '../../tests/harness/faults/namespaces.ts';
import { client, type Endpoint, observer } from '../../tests/harness/faults/network.ts';
import { compileShim, ShimControl } from '../../tests/harness/faults/preload-shim.ts';

export const hostIds: readonly number[] = [1, 2, 3];
export const endpointOf = (host: number): Endpoint => `host-${host}`;
export const nameOf = (host: number): string => `${endpointOf(host)}.test`;
export const endpoints: readonly Endpoint[] = [...hostIds.map(endpointOf), client, observer];

/** Three hosts and their clients in a private network with its own DNS server. */
export class Site implements AsyncDisposable {
  readonly directory = mkdtempSync(join(tmpdir(), 'naru-bad-host-'));
  readonly network: NamespaceNetwork;
  readonly #disks: readonly ShimControl[];
  readonly #nameServer: Agent;
  readonly #resources: DisposableStack;

  constructor() {
    using stack = new DisposableStack();
    stack.defer(() => rmSync(this.directory, { recursive: true }));
    const { library, refused } = compileShim(this.directory);
    if (library === undefined) throw new Error(`the library that delays syncs is not available: ${refused}`);
    try {
      this.network = stack.adopt(new NamespaceNetwork(endpoints), (network) => network.close());
    } catch (cause) {
      throw new Error('cannot create network namespaces; install iproute2, and run this benchmark as root', { cause });
    }
    this.#disks = hostIds.map((host) => {
      const directory = join(this.directory, endpointOf(host));
      mkdirSync(directory);
      return new ShimControl(library, directory);
    });
    writeFileSync(join(this.directory, 'resolv.conf'), `nameserver ${this.network.listenHost(observer)}\n`);
    writeFileSync(join(this.directory, 'nsswitch.conf'), 'hosts: files dns\n');
    this.#nameServer = this.startAgent(new URL('./name-server.ts', import.meta.url), observer, this.directory);
    this.#resources = stack.move();
  }

  async serveNames(): Promise<void> {
    const hosts = Object.fromEntries(endpoints.map((endpoint) => [endpoint, this.network.listenHost(endpoint)]));
    await this.#nameServer.request({ command: 'listen', address: hosts[observer], hosts });
  }

  /** Returns the number of queries that were lost since the previous call. */
  loseQueries(share: number): Promise<number> {
    return this.#nameServer.request({ command: 'lose', share });
  }

  diskOf(host: number): ShimControl {
    return this.#disks[host - 1] as ShimControl;
  }

  /** Runs a command with the network and the disk of a host. */
  commandPrefixOf(host: number): string[] {
    const shim = this.diskOf(host).environment;
    // The shim makes its system calls itself, so a library after it would never see them.
    const LD_PRELOAD = `${process.env.LD_PRELOAD ?? ''} ${shim.LD_PRELOAD}`;
    const environment = Object.entries({ ...shim, LD_PRELOAD }).map((pair) => pair.join('='));
    return [...this.#enter(endpointOf(host)), 'env', ...environment];
  }

  startAgent(script: URL, endpoint: Endpoint, directory: string, onMessage = (_: object): void => {}): Agent {
    const errorFile = join(directory, `${endpoint}.txt`);
    return new Agent({ script, commandPrefix: this.#enter(endpoint), errorFile, onMessage, onStarted: () => {} });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#nameServer.close();
    this.#resources.dispose();
  }

  /** `ip netns exec` gives each command its own mounts, so the machine's resolver does not change. */
  #enter(endpoint: Endpoint): string[] {
    const script = 'for f in resolv.conf nsswitch.conf; do mount --bind "$0/$f" /etc/$f || exit; done; exec "$@"';
    return [...this.network.commandPrefix(endpoint), 'sh', '-c', script, this.directory];
  }
}
