// Repeats rollouts against a model of Kubernetes that replaces pods and keeps annotations.
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { outputOf } from '../check/testing/tools.ts';
import { command } from '../commands/kubernetes.ts';
import { Kubectl, KubectlError } from './kubectl.ts';
import { type Role, roles } from './nodes.ts';

/** The revision of a template is the directory of its nodes. Broker 3 has the only replica of the topic `single`. */
class Model {
  readonly wanted = { coordinator: '/c', broker: '/a', replicas: 3 };
  readonly annotations: Record<string, unknown> = {};
  readonly evicted: string[] = [];
  clusterId = 'first';
  /** Ends the next rollout right after an eviction. */
  isInterrupted = false;
  #applied = { ...this.wanted };
  readonly #pods = new Map<string, string>();

  constructor() {
    this.#scale();
  }

  call(line: string): unknown {
    const name = /naru-\w+-\d/.exec(line)?.[0] ?? '';
    if (line.startsWith('kustomize'))
      return this.#sets(this.wanted)
        .map((each) => JSON.stringify(each))
        .join('\n---\n');
    if (line.includes('--dry-run')) return { items: this.#sets(this.wanted) };
    if (line.startsWith('get statefulsets,pods'))
      return { items: [...this.#sets(this.#applied), ...this.#podObjects()] };
    if (line.includes('can-restart')) return { canRestart: true };
    if (line.startsWith('apply')) {
      this.#applied = { ...this.wanted };
      this.#scale();
    }
    if (line.includes('"naru/before-'))
      Object.assign(this.annotations, JSON.parse(line.split('--patch=')[1] ?? '').metadata.annotations);
    for (const [key, value] of Object.entries(this.annotations)) if (value === null) delete this.annotations[key];
    if (line.includes('/eviction')) this.#evict(name);
    const path = this.#pods.get(name) ?? '';
    const topics = { single: this.#pods.get('naru-broker-3') === '/a' ? '3 3 3' : 'none 3 3' };
    const directories = { [path]: `${path} ${name.endsWith('3') && path === '/a' ? 'single-0' : 'other-0'}` };
    return outputOf(line, { id: this.clusterId, topics, directories }) ?? '';
  }

  #evict(name: string): void {
    this.evicted.push(name.replace('naru-', ''));
    this.#pods.set(name, this.#applied[name.split('-')[1] as Role]);
    if (!this.isInterrupted) return;
    this.isInterrupted = false;
    throw new Error('interrupted');
  }

  #scale(): void {
    if (this.#applied.replicas === 0) this.#pods.clear();
    else if (this.#pods.size === 0)
      for (const role of roles) for (const id of [1, 2, 3]) this.#pods.set(`naru-${role}-${id}`, this.#applied[role]);
  }

  #sets(state: Model['wanted']): object[] {
    return roles.map((role) => ({
      kind: 'StatefulSet',
      metadata: { name: `naru-${role}`, uid: role, annotations: this.annotations },
      spec: { replicas: state.replicas, ordinals: { start: 1 }, template: { spec: {} } },
      status: { updateRevision: state[role], availableReplicas: 3 },
    }));
  }

  #podObjects(): object[] {
    return [...this.#pods].map(([name, path]) => ({
      kind: 'Pod',
      metadata: { name, labels: { 'controller-revision-hash': path } },
      spec: { containers: [{ name: name.split('-')[1], args: ['--override', `data.dir=${path}`] }] },
      status: { conditions: [{ type: 'Ready', status: 'True' }] },
    }));
  }
}

let model: Model;
let output: string;

async function rollOut(changes: Partial<Model['wanted']>, ...flags: string[]): Promise<string> {
  Object.assign(model.wanted, changes);
  output = '';
  const outcome = await command.run(['-n', 'any', 'rollout', 'my-cluster', ...flags]).then(
    () => (output.includes('WARNING') ? 'warning' : 'success'),
    (error: Error) => error.message.replaceAll('\n', ' '),
  );
  return `[${model.evicted.splice(0).join(' ')}] ${outcome}`;
}

beforeEach(() => {
  model = new Model();
  vi.useFakeTimers({ now: 0, toFake: ['Date', 'performance'] });
  vi.spyOn(timers, 'setTimeout').mockImplementation(async (ms = 0) => void vi.advanceTimersByTime(ms));
  syncBuiltinESMExports();
  for (const stream of [process.stdout, process.stderr])
    vi.spyOn(stream, 'write').mockImplementation((text) => {
      output += text;
      return true;
    });
  vi.spyOn(Kubectl.prototype, 'call').mockImplementation(async (words) => {
    const result = model.call(words.join(' '));
    return typeof result === 'string' ? result : JSON.stringify(result);
  });
});
afterEach(() => {
  vi.restoreAllMocks().useRealTimers();
  syncBuiltinESMExports();
});

test('a wrong directory reaches one broker, however often the rollout is repeated, and its revert passes', async () => {
  expect(await rollOut({ broker: '/b' })).toMatch(/^\[broker-3\] .*in \/a, and now uses \/b.*single-0.*paused/);
  expect(await rollOut({})).toMatch(/^\[\] .*in \/a, and now uses \/b/);
  expect(await rollOut({ broker: '/other' })).toMatch(/^\[broker-3\] .*in \/a, and now uses \/other/);
  expect(await rollOut({ broker: '/a' })).toBe('[broker-3] success');
  expect(model.annotations).toEqual({});
});

test('an interruption skips no comparison', async () => {
  model.isInterrupted = true;
  expect(await rollOut({ broker: '/b' })).toMatch(/^\[broker-3\] interrupted/);
  expect(await rollOut({})).toMatch(/^\[\] .*in \/a, and now uses \/b/);
});

test('a wrong directory reaches one coordinator', async () => {
  expect(await rollOut({ coordinator: '/d', broker: '/b' })).toMatch(/^\[coordinator-3\] .*in \/c, and now uses \/d/);
  expect(await rollOut({ coordinator: '/c', broker: '/a' })).toBe('[coordinator-3] success');
});

test('accepted damage excuses no further node, and a directory can be given up', async () => {
  await rollOut({ broker: '/b' });
  expect(await rollOut({}, '--accept-damage')).toMatch(/^\[broker-2\] .*--give-up=\/a .*rollout my-cluster$/);
  expect(await rollOut({}, '--give-up=/a')).toBe('[broker-1] warning');
  expect(await rollOut({})).toBe('[] warning');
});

test('a cluster is compared with its state before a shutdown', async () => {
  expect(await rollOut({ replicas: 0 })).toBe('[] success');
  model.clusterId = 'second';
  expect(await rollOut({ replicas: 3 })).toMatch(/before its shutdown.*second instead of first/);
  expect(await rollOut({ replicas: 0 })).toBe('[] success');
  model.clusterId = 'first';
  expect(await rollOut({ replicas: 3 })).toBe('[] success');
  expect(model.annotations).toEqual({});
});

test('a deletion overrides the defaults of kuberc, and works with a kubectl that has no such flag', async () => {
  const calls: string[] = [];
  vi.spyOn(Kubectl.prototype, 'call').mockImplementation(async (words) => {
    calls.push(words.join(' '));
    if (words.includes('--interactive=false')) throw new KubectlError('error: unknown flag: --interactive');
    return '';
  });
  await (await Kubectl.open('any', 'any')).delete(['job', 'x']);
  expect(calls).toEqual(['delete job x --interactive=false', 'delete job x']);
});
