import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { release } from '../kafka/apache-cluster.ts';
import type { Settings } from '../systems.ts';

interface Base {
  readonly title: string;
  readonly product: 'naru' | 'baseline' | 'kafka' | 'nats' | 'floor';
  readonly settings?: Settings;
}

const kafka = `Kafka ${release.version}`;
const bases: Readonly<Record<string, Base>> = {
  naru: { title: 'Naru', product: 'naru' },
  'naru-unsynced': { title: 'Naru without syncs', product: 'naru', settings: { 'flush.before.ack': 'false' } },
  baseline: { title: 'Baseline', product: 'baseline' },
  kafka: { title: kafka, product: 'kafka' },
  'kafka-synced': { title: `${kafka} with syncs`, product: 'kafka', settings: { 'log.flush.interval.messages': '1' } },
  nats: { title: 'NATS', product: 'nats' },
  'nats-synced': { title: 'NATS with syncs', product: 'nats', settings: { sync_interval: 'always' } },
  floor: { title: 'Floor', product: 'floor' },
};

export interface Variant extends Base {
  readonly name: string;
  readonly isSecure: boolean;
  readonly isOnGp3: boolean;
  readonly hasBackup: boolean;
}

/** Parses a name such as `naru` or `kafka-synced+tls+gp3`. */
export function variantOf(name: string): Variant {
  const [, word = '', tls, gp3, backup] = /^([a-z-]+)(\+tls)?(\+gp3)?(\+backup)?$/.exec(name) ?? [];
  const base = Object.hasOwn(bases, word) ? bases[word] : undefined;
  if (base === undefined || (tls && ['nats', 'floor'].includes(base.product)))
    throw new Error(`unknown system '${name}'; use NAME[+tls][+gp3][+backup] with ${Object.keys(bases).join(', ')}`);
  if (backup && base.product !== 'naru') throw new Error(`only Naru has a backup; remove '+backup' from '${name}'`);
  const title = `${base.title}${tls ? ', secured' : ''}${gp3 ? ', gp3' : ''}${backup ? ', with backup' : ''}`;
  return { ...base, name, title, isSecure: Boolean(tls), isOnGp3: Boolean(gp3), hasBackup: Boolean(backup) };
}

/** Until it is disposed of, every new child process has the limits of a gp3 volume. */
export function modelGp3({ mbPerSecond = 125, cachedMb = 1_000_000 } = {}): Disposable {
  using stack = new DisposableStack();
  const directory = stack.adopt(mkdtempSync(join(tmpdir(), 'naru-gp3-')), (path) => rmSync(path, { recursive: true }));
  const library = join(directory, 'gp3.so');
  const flags = ['-O2', '-shared', '-fPIC', `-DMB_PER_SECOND=${mbPerSecond}`, `-DCACHED_MB=${cachedMb}`];
  execFileSync('cc', [...flags, '-o', library, join(import.meta.dirname, 'gp3.c'), '-ldl']);
  const { LD_PRELOAD = '' } = process.env;
  process.env.LD_PRELOAD = `${library} ${LD_PRELOAD}`;
  stack.defer(() => Object.assign(process.env, { LD_PRELOAD }));
  return stack.move();
}
