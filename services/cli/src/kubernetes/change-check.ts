// Connects the check of a change to a rollout. A baseline stays in an annotation of the brokers' StatefulSet until its
// comparison has passed, so that a repeated rollout cannot take the damage of the first one for the normal state.
import { posix } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { readProperties } from '@naru/config';
import { type Baseline, isEmpty, parseBaseline, recordBaseline } from '../check/baseline.ts';
import { compare } from '../check/comparison.ts';
import type { Probe } from '../check/observation.ts';
import { CommandError } from '../command.ts';
import { remark } from '../flags.ts';
import type { Trouble } from '../waiting.ts';
import type { Kubectl } from './kubectl.ts';
import { type Node, type NodeSet, nodeNamed, readNodeSets } from './nodes.ts';
import { patch } from './update-strategy.ts';
import { type Target, waitUntil } from './waiting.ts';

export interface Consent {
  readonly givenUp: readonly string[];
  readonly acceptsDamage: boolean;
}

const prefix = 'naru/before-';
const shutdown = 'shutdown';
const brokerSet = { metadata: { name: 'naru-broker' } };
/** All annotations of an object share 256 KiB. */
const annotationBytesMax = 100_000;

export class ChangeCheck {
  readonly #kubectl: Kubectl;
  readonly #consent: Consent;
  /** The baselines of the annotations, by the name of their pod or `shutdown`. */
  readonly #stored = new Map<string, Baseline>();
  #run: Baseline = {};

  constructor(kubectl: Kubectl, sets: readonly NodeSet[], consent: Consent) {
    this.#kubectl = kubectl;
    this.#consent = consent;
    const { annotations = {} } = sets.find(({ role }) => role === 'broker')?.set.metadata ?? {};
    for (const [key, value] of Object.entries(annotations))
      if (key.startsWith(prefix)) this.#stored.set(key.slice(prefix.length), { ...decode(value), isResumed: true });
  }

  /** The pods whose restart has not passed the check yet. */
  get unchecked(): string[] {
    return [...this.#stored.keys()];
  }

  /** `isAhead` says that the change has not taken effect yet. */
  async beforeRun(sets: readonly NodeSet[], isAhead: boolean, isShutdown: boolean): Promise<void> {
    const { acceptsDamage } = this.#consent;
    for (const [key, baseline] of this.#stored) if (acceptsDamage || isEmpty(baseline)) await this.#store(key);
    const kept = this.#stored.get(shutdown);
    if (kept !== undefined) this.#run = kept;
    else if ((isAhead || acceptsDamage) && servingBrokers(sets).length > 0)
      this.#run = await recordBaseline(podProbe(this.#kubectl, sets));
    const hasSet = sets.some(({ role, set }) => role === 'broker' && set.metadata.uid !== undefined);
    if (isShutdown && hasSet && !isEmpty(this.#run)) await this.#store(shutdown, this.#run);
  }

  /** Returns false if it has had to record the baseline. That takes so long that the node must be asked again. */
  async beforeRestart(sets: readonly NodeSet[], node: Node): Promise<boolean> {
    if (this.#stored.has(node.name)) return true;
    await this.#store(node.name, await recordBaseline(podProbe(this.#kubectl, sets, node), nameIn(node)));
    return false;
  }

  /** Returns early if the node is no longer ready, so that the rollout notices a crash. */
  async afterRestart(target: Target, { name }: Node): Promise<void> {
    const before = this.#stored.get(name) as Baseline;
    let isReady = true;
    await waitUntil(target, async () => {
      const sets = await readNodeSets(this.#kubectl);
      const node = nodeNamed(sets, name);
      isReady = node.state === 'ready';
      return isReady ? compare(podProbe(this.#kubectl, sets, node), before, this.#consent.givenUp) : undefined;
    });
    if (isReady) await this.#store(name);
  }

  afterRun(sets: readonly NodeSet[]): Promise<Trouble | undefined> {
    return compare(podProbe(this.#kubectl, sets), this.#run, this.#consent.givenUp);
  }

  /** Also forgets the pods that were removed. */
  async endRun(): Promise<void> {
    for (const key of this.#stored.keys()) await this.#store(key);
  }

  async #store(key: string, baseline?: Baseline): Promise<void> {
    let value = baseline === undefined ? null : gzipSync(JSON.stringify(baseline)).toString('base64');
    if (value !== null && value.length > annotationBytesMax) {
      remark('WARNING: the cluster has too many partitions to keep their state for a repeated rollout');
      value = null;
    }
    await patch(this.#kubectl, brokerSet, { metadata: { annotations: { [prefix + key]: value } } });
    if (baseline === undefined) this.#stored.delete(key);
    else this.#stored.set(key, baseline);
  }
}

function decode(value: string): Baseline | undefined {
  try {
    return parseBaseline(gunzipSync(Buffer.from(value, 'base64')).toString());
  } catch {
    return undefined;
  }
}

function nameIn({ name }: Node): string {
  return name.replace('naru-', '');
}

/** The ready ones come first. */
function servingBrokers(sets: readonly NodeSet[]): Node[] {
  const nodes = sets.find(({ role }) => role === 'broker')?.nodes ?? [];
  return ['ready', 'unready'].flatMap((wanted) => nodes.filter(({ state }) => state === wanted));
}

/** A broker is asked directly, because the Service could lead to one that does not know of its restart yet. */
function podProbe(kubectl: Kubectl, sets: readonly NodeSet[], node?: Node): Probe {
  const brokers = servingBrokers(sets);
  const all = (name: string): boolean =>
    brokers.every(({ pod }) => pod?.spec.containers.some(({ ports }) => ports?.some((port) => port.name === name)));
  // During a migration to TLS, a broker names only those brokers that have the same listener.
  const isPlaintext = all('clients') && !all('clients-tls');
  const run = async (on: Node | undefined, ...argv: string[]): Promise<string> => {
    if (on === undefined) throw new CommandError('no broker runs');
    return kubectl.call(['exec', on.name, '-c', on.role, '--', ...argv]);
  };
  const broker = node?.role === 'broker' ? node : brokers[0];
  const host = `${broker?.name}.naru-brokers.${kubectl.namespace}.svc`;
  const connection = isPlaintext
    ? [`${host}:9092`]
    : [`${host}:9096`, '--command-config', '/etc/naru/admin.properties'];
  return {
    tool: (...words) => run(broker, 'naru', ...words, '--bootstrap-server', ...connection),
    read: (path) => run(node, 'cat', path),
    modifiedAt: async (path) => Number(await run(node, 'stat', '-c', '%Y', path)),
    coordinatorDirectory: async () => {
      const args = node?.pod?.spec.containers.find(({ name }) => name === node.role)?.args?.join('\n') ?? '';
      const overridden = [...args.matchAll(/^(?:--override=)?data\.dir=(.*)/gm)].at(-1)?.[1];
      const file = /^--config[=\n](.*)/m.exec(args)?.[1];
      const path = overridden ?? (file && readProperties(Buffer.from(await run(node, 'cat', file))).values['data.dir']);
      return path && posix.resolve('/', path);
    },
  };
}
