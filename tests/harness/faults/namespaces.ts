import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { removeTree } from '../guardian/remove-tree.ts';
import { removeWithRun } from '../guardian/run.ts';
import type { ChaosNetwork, Endpoint } from './network.ts';

function ip(...args: string[]): string {
  return execFileSync('ip', args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });
}

function ipBatch(namespace: string | undefined, lines: readonly string[]): void {
  const where = namespace === undefined ? [] : ['-n', namespace];
  execFileSync('ip', [...where, '-batch', '-'], { input: `${lines.join('\n')}\n`, stdio: ['pipe', 'pipe', 'pipe'] });
}

/**
 * One network namespace for each endpoint and one for the router between them:
 *     broker-1  10.7.1.2 ── 10.7.1.1 ┐
 *     broker-2  10.7.2.2 ── 10.7.2.1 ┼ router: a blackhole rule `from A to B` silently drops that direction only
 *     client    10.7.7.2 ── 10.7.7.1 ┘
 * Nothing is connected to the host's own network, so several runs do not interfere.
 */
export class NamespaceNetwork implements ChaosNetwork {
  readonly kind = 'namespaces' as const;
  readonly canDelay: boolean;
  readonly #endpoints: readonly Endpoint[];
  readonly #prefix = `naru-chaos-${randomUUID()}-`;
  readonly #rules = new Set<string>();
  readonly #delayed = new Set<Endpoint>();
  readonly #lossy = new Set<Endpoint>();

  /** Throws if the host does not permit it. */
  constructor(endpoints: readonly Endpoint[]) {
    this.#endpoints = endpoints;
    for (const file of this.#files) removeWithRun(file);
    try {
      this.#build();
      this.canDelay = this.#probeDelay();
    } catch (error) {
      this.close();
      throw error;
    }
  }

  listenHost(endpoint: Endpoint): string {
    return `10.7.${this.#number(endpoint)}.2`;
  }

  advertisedHost(endpoint: Endpoint): string {
    return this.listenHost(endpoint);
  }

  commandPrefix(endpoint: Endpoint): readonly string[] {
    return ['ip', 'netns', 'exec', this.#name(endpoint)];
  }

  started(): void {}

  cut(from: Endpoint, to: Endpoint): void {
    const rule = `from ${this.listenHost(from)} to ${this.listenHost(to)} blackhole`;
    if (this.#rules.has(rule)) return;
    this.#rules.add(rule);
    ip('-n', this.#router, 'rule', 'add', ...rule.split(' '));
  }

  /**
   * netem delays every packet that leaves an interface towards `to`, regardless of the sender, so each receiver has a
   * single delay.
   */
  delay(_from: Endpoint, to: Endpoint, delayMs: number): void {
    const device = `v${this.#number(to)}`;
    tc(this.#router, 'qdisc', 'replace', 'dev', device, 'root', 'netem', 'delay', `${delayMs}ms`);
    this.#delayed.add(to);
  }

  /** Drops a random share of the packets that `from` sends. A classic BPF filter also works without netem. */
  losePackets(from: Endpoint, share: number): void {
    const [loadRandom, skipIfAbove] = ['32 0 0 4294963256', `37 1 0 ${Math.floor(share * 0xffff_ffff)}`];
    this.#drop(from, ['ingress'], [loadRandom, skipIfAbove]);
  }

  /** Drops the packets above this size that an endpoint sends or receives, without an ICMP message. */
  dropLargePackets(endpoint: Endpoint, bytesMax: number): void {
    const [loadLength, skipUnlessAbove] = ['128 0 0 0', `37 0 1 ${bytesMax}`];
    this.#drop(endpoint, ['ingress', 'egress'], [loadLength, skipUnlessAbove]);
  }

  /** `condition` has BPF instructions, the last of which skips one instruction for a packet that passes. */
  #drop(endpoint: Endpoint, directions: readonly string[], condition: readonly string[]): void {
    const device = `v${this.#number(endpoint)}`;
    const [drop, pass] = ['6 0 0 2', '6 0 0 0'];
    const program = [condition.length + 2, ...condition, drop, pass].join();
    tc(this.#router, 'qdisc', 'add', 'dev', device, 'clsact');
    this.#lossy.add(endpoint);
    for (const direction of directions)
      tc(this.#router, 'filter', 'add', 'dev', device, direction, 'bpf', 'direct-action', 'bytecode', program);
  }

  heal(): void {
    if (this.#rules.size > 0) {
      ipBatch(
        this.#router,
        [...this.#rules].map((rule) => `rule del ${rule}`),
      );
      this.#rules.clear();
    }
    for (const to of this.#delayed) tc(this.#router, 'qdisc', 'del', 'dev', `v${this.#number(to)}`, 'root');
    this.#delayed.clear();
    for (const from of this.#lossy) tc(this.#router, 'qdisc', 'del', 'dev', `v${this.#number(from)}`, 'clsact');
    this.#lossy.clear();
  }

  close(): void {
    for (const file of this.#files) removeTree(file);
  }

  get #files(): string[] {
    return ['router', ...this.#endpoints].map((endpoint) => `/run/netns/${this.#name(endpoint)}`);
  }

  get #router(): string {
    return `${this.#prefix}router`;
  }

  #name(endpoint: Endpoint): string {
    return `${this.#prefix}${endpoint}`;
  }

  #number(endpoint: Endpoint): number {
    const index = this.#endpoints.indexOf(endpoint);
    if (index < 0) throw new Error(`no endpoint '${endpoint}'`);
    return index + 1;
  }

  #build(): void {
    ipBatch(undefined, [
      `netns add ${this.#router}`,
      ...this.#endpoints.map((endpoint) => `netns add ${this.#name(endpoint)}`),
    ]);
    ipBatch(this.#router, [
      'link set lo up',
      ...this.#endpoints.flatMap((endpoint) => {
        const n = this.#number(endpoint);
        return [
          `link add v${n} type veth peer name eth0 netns ${this.#name(endpoint)}`,
          `addr add 10.7.${n}.1/24 dev v${n}`,
          `link set v${n} up`,
        ];
      }),
    ]);
    for (const endpoint of this.#endpoints) {
      const n = this.#number(endpoint);
      ipBatch(this.#name(endpoint), [
        'link set lo up',
        `addr add 10.7.${n}.2/24 dev eth0`,
        'link set eth0 up',
        `route add default via 10.7.${n}.1`,
      ]);
    }
    ip('netns', 'exec', this.#router, 'sh', '-c', 'echo 1 > /proc/sys/net/ipv4/ip_forward');
  }

  #probeDelay(): boolean {
    try {
      tc(this.#router, 'qdisc', 'add', 'dev', 'v1', 'root', 'netem', 'delay', '1ms');
      tc(this.#router, 'qdisc', 'del', 'dev', 'v1', 'root');
      return true;
    } catch {
      return false;
    }
  }
}

function tc(namespace: string, ...args: string[]): void {
  execFileSync('tc', ['-n', namespace, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
}
