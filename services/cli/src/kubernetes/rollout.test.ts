// Tests what ends each wait of a rollout. The deployment tests verify the formats with a real Kubernetes.
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { outputOf } from '../check/testing/tools.ts';
import { command } from '../commands/kubernetes.ts';
import { Kubectl, KubectlError } from './kubectl.ts';
import { roles } from './nodes.ts';

/** How a cluster differs from a healthy one whose pods are up to date. */
interface Cluster {
  readonly isNew?: boolean;
  /** The leader, the replicas and the ISR of a partition. */
  readonly partition?: string;
  readonly controllers?: number;
  /** The calls of kubectl that fail, and their error. */
  readonly forbidden?: RegExp;
  readonly error?: string;
  /** The condition of the Job, and the phases of its pods. */
  readonly job?: string;
  readonly attempts?: readonly string[];
  readonly readyWorkers?: number;
  readonly workerStrategy?: object;
  readonly template?: object;
  /** The user that cluster.yaml lists while naru-users has a second password for admin. */
  readonly listedUser?: string;
}

interface Case {
  readonly cluster: Cluster;
  /** The changes after five seconds. */
  readonly later?: Cluster;
  readonly args?: readonly string[];
  /** Matches the outcome, the whole minutes of waiting, and the output. */
  readonly result: RegExp;
}

function nodeSets({ template }: Cluster): object[] {
  const spec = { volumes: [{ secret: { secretName: 'naru-admin' } }] };
  return roles.map((role) => ({
    kind: 'StatefulSet',
    metadata: { name: `naru-${role}` },
    spec: { replicas: 3, ordinals: { start: 1 }, volumeClaimTemplates: [{}], template: { spec, ...template } },
  }));
}

const pods = roles.flatMap((role) =>
  [1, 2, 3].map((id) => ({
    kind: 'Pod',
    metadata: { name: `naru-${role}-${id}` },
    spec: { containers: [] },
    status: { conditions: [{ type: 'Ready', status: 'True' }] },
  })),
);

function workers({ readyWorkers = 2, workerStrategy }: Cluster): object {
  return {
    kind: 'StatefulSet',
    metadata: { name: 'naru-connect', labels: { 'app.kubernetes.io/name': 'naru' } },
    spec: { replicas: 2, updateStrategy: workerStrategy },
    status: { replicas: 2, readyReplicas: readyWorkers, updatedReplicas: workerStrategy ? 1 : 2 },
  };
}

function respond(line: string, cluster: Cluster): string | object[] {
  const { job, attempts = [], listedUser, partition = '1 1,2,3 1,2,3', controllers = 1 } = cluster;
  if (cluster.forbidden?.test(line)) throw new KubectlError(cluster.error ?? 'Error from server (Forbidden)');
  const metadata = { name: 'naru-apply' };
  const file = { kind: 'ConfigMap', metadata, data: { 'cluster.yaml': `users: [name: ${listedUser}]` } };
  const manifests = [...nodeSets(cluster), workers(cluster), ...(listedUser ? [file, { kind: 'Job', metadata }] : [])];
  const containerStatuses = [{ state: { terminated: { finishedAt: new Date(0) } } }];
  const responses = {
    kustomize: manifests.map((each) => JSON.stringify(each)).join('\n---\n'),
    '--dry-run': manifests,
    'get statefulsets,pods': cluster.isNew ? [] : [...nodeSets(cluster), ...pods],
    'get StatefulSet': [workers(cluster)],
    'get job': job ? [{ status: { conditions: [{ type: job, status: 'True' }] } }] : [],
    'get pods': attempts.map((phase) => ({ metadata, status: { phase, containerStatuses } })),
    'get secrets': [
      { metadata: { name: 'naru-admin' }, data: { password: btoa('first') } },
      { metadata: { name: 'naru-users' }, data: { admin: btoa('second') } },
    ],
    '/metrics': `naru_partitions 1\nkafka_controller_kafkacontroller_activecontrollercount ${controllers}\n`,
  };
  return (
    Object.entries(responses).find(([call]) => line.includes(call))?.[1] ??
    outputOf(line, { topics: { partition } }) ??
    ''
  );
}

async function check(_: string, { cluster, later, args = ['my-cluster'], result }: Case): Promise<void> {
  let output = '';
  let isNew = cluster.isNew ?? false;
  for (const stream of [process.stdout, process.stderr])
    vi.spyOn(stream, 'write').mockImplementation((text) => {
      output += text;
      return true;
    });
  vi.spyOn(Kubectl.prototype, 'call').mockImplementation(async (words) => {
    const line = words.join(' ');
    if (line.startsWith('apply -f -')) isNew = false;
    const items = respond(line, { ...cluster, ...(Date.now() > 5_000 && later), isNew });
    return typeof items === 'string' ? items : JSON.stringify({ items });
  });
  const outcome = await command.run(['-n', 'any', 'rollout', '--timeout=5m', ...args]).then(
    () => 'success',
    (error: Error) => {
      output += error.message;
      return 'failure';
    },
  );
  expect(`${outcome} ${Math.floor(Date.now() / 60_000)}m ${output.replaceAll('\n', ' ')}`).toMatch(result);
}

beforeEach(() => {
  vi.useFakeTimers({ now: 0, toFake: ['Date', 'performance'] });
  vi.spyOn(timers, 'setTimeout').mockImplementation(async (ms = 0) => void vi.advanceTimersByTime(ms));
  syncBuiltinESMExports();
});
afterEach(() => {
  vi.restoreAllMocks().useRealTimers();
  syncBuiltinESMExports();
});

const behind = '1 1,2,3 1,2';
const inSync = '1 1,2,3 1,2,3';
const clean = /^success 0m (?!.*WARNING)/;

test.each(
  Object.entries<Case>({
    'a replica that catches up': { cluster: { partition: behind }, later: { partition: inSync }, result: clean },
    'a replica that stays behind': {
      cluster: { partition: behind },
      result: /^success 0m .*WARNING: Under-repl.*doctor/,
    },
    'a partition that had no leader': { cluster: { partition: 'none 1 1' }, result: /^success 0m .*WARNING.*a leader/ },
    'rejected writes after a change by Kubernetes': {
      cluster: { partition: '1 1,2,3 1' },
      args: [],
      result: /^failure 5m .*min.insync.replicas/,
    },
    'no leader after a change by Kubernetes': {
      cluster: { partition: 'none 1 1' },
      args: [],
      result: /^failure 5m .*without a leader/,
    },
    'no controller': { cluster: { controllers: 0 }, result: /^failure 5m .*no controller/ },
    'a removed broker': {
      cluster: { partition: behind },
      later: { partition: '1 1,2,4 1,2' },
      result: /^failure 0m .*drain 4/,
    },
    'a policy against exec': {
      cluster: { forbidden: /^exec/, error: 'denied' },
      result: /^success 0m .*WARNING.*denied/,
    },
    'a role without exec': { cluster: { forbidden: /^exec/ }, result: /^success 0m .*WARNING.*verified.*Forbidden/ },
  }),
)('partitions: %s', check);

test.each(
  Object.entries<Case>({
    'volumes that come later': { cluster: { isNew: true }, result: /^success 0m WARNING.*StorageClass/ },
    'a role that may not read them': { cluster: { isNew: true, forbidden: /^get (storage|secrets)/ }, result: clean },
    'a second password that is used': { cluster: { listedUser: 'admin' }, result: /^failure 0m .*Nothing was changed/ },
    'one that is not': { cluster: { listedUser: 'admin-2', job: 'Complete' }, result: /^success 0m WARNING.*password/ },
  }),
)('prerequisites: %s', check);

test.each(
  Object.entries<Case>({
    'workers that start': { cluster: { readyWorkers: 0 }, later: { readyWorkers: 2 }, result: /^success 0m +waiting/ },
    'a broken worker': { cluster: { readyWorkers: 1 }, result: /^failure 5m .*naru-connect/ },
    'workers without a user': { cluster: { readyWorkers: 0 }, result: /^success 2m .*WARNING.*naru-connect/ },
    'a new cluster': { cluster: { isNew: true, readyWorkers: 0 }, result: /^success 0m .*WARNING.*naru-connect/ },
    'a canary': { cluster: { workerStrategy: { rollingUpdate: { partition: 1 } } }, result: clean },
  }),
)('services: %s', check);

const forbidden = /^get job/;

test.each(
  Object.entries<Case>({
    failed: { cluster: { job: 'Failed' }, result: /^failure 0m .*has failed/ },
    'deleted by its owner': {
      cluster: { job: 'Active' },
      later: { job: '' },
      result: /^success 0m .*WARNING.*deleted/,
    },
    'unreadable and absent': { cluster: { forbidden }, result: /^success 0m .*get jobs/ },
    'unreadable and out of retries': {
      cluster: { forbidden, attempts: Array(7).fill('Failed') },
      result: /^failure 0m/,
    },
    'unreadable and not retried': { cluster: { forbidden, attempts: ['Failed'] }, result: /^failure 0m .*has failed/ },
    'unreadable and retried': {
      cluster: { forbidden, attempts: ['Failed'] },
      later: { attempts: ['Failed', 'Succeeded'] },
      result: clean,
    },
  }),
)("another tool's Job: %s", (name, each) => check(name, { ...each, args: [] }));

const annotated = (annotations: object): object => ({ metadata: { annotations } });
const restartedIn = (year: string): object => annotated({ 'kubectl.kubernetes.io/restartedAt': `${year}-01-01` });
const undone = /^failure 0m .*changed the StatefulSets/;

test.each([
  ['an added annotation', {}, annotated({ a: '1' }), 'my-cluster', clean],
  ['a reverted annotation', annotated({ a: '2' }), annotated({ a: '1' }), 'my-cluster', undone],
  ['reverted pods', {}, { spec: {} }, 'my-cluster', undone],
  ['a later restart', restartedIn('2020'), restartedIn('2021'), '--restart', clean],
  ['a reverted restart', restartedIn('2020'), {}, '--restart', undone],
])('a concurrent change: %s', (name, template, changed, arg, result) =>
  check(name, {
    cluster: { partition: behind, template },
    later: { partition: inSync, template: changed },
    args: [arg],
    result,
  }),
);
