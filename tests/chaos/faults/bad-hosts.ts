import type { Endpoint } from '../../harness/faults/network.ts';
import { starve } from '../../harness/faults/starvation.ts';
import { waitUntil } from '../../harness/wait.ts';
import { nodeNames } from '../cluster/chaos-cluster.ts';
import { cutPower, emptied } from './disks.ts';
import { type Fault, type FaultContext, oneOf } from './fault.ts';

/** Begins a fault of the nodes of one host, and returns the function that ends it. */
type Injection = (context: FaultContext, nodes: readonly Endpoint[]) => Promise<() => unknown>;

const hosts = [1, 2, 3];
/** A host that is slow repeatedly is held back for longer each time. */
const timeoutMs = 120_000;

const nodesOn = (host: number): Endpoint[] => [`broker-${host}`, `coordinator-${host}`];

const slowDisk: Injection = async ({ shim }, nodes) => {
  for (const node of nodes) shim(node).setSyncs({ fails: false, delayMs: 300 });
  return () => nodes.map((node) => shim(node).reset());
};

const injections: Readonly<Record<string, Injection>> = {
  'has a slow disk': slowDisk,
  'is starved': async ({ cluster }, nodes) =>
    starve((signal) => nodes.map((node) => cluster.node(node).signal(signal)))[Symbol.dispose],
  'is frozen': async ({ cluster }, nodes) => {
    for (const node of nodes) cluster.node(node).signal('SIGSTOP');
    return () => nodes.map((node) => cluster.node(node).signal('SIGCONT'));
  },
  'is killed': async ({ cluster }, nodes) => {
    await Promise.all(nodes.map((node) => cluster.node(node).kill()));
    return () => cluster.startNodes(nodes);
  },
};

async function expectState({ cluster, topic }: FaultContext, failure: string, holds: () => boolean): Promise<void> {
  if (!(await waitUntil(holds, timeoutMs))) throw new Error(`${failure}: ${cluster.view.describe(topic)}`);
}

/** Waits until the other two hosts form every ISR and have acknowledged records. */
async function awaitServiceWithout(context: FaultContext, host: number, fault: string): Promise<void> {
  context.note(`host ${host} ${fault}`);
  await expectState(context, `host ${host} ${fault}, but the others have not taken over`, () =>
    context.cluster.view.partitionsOf(context.topic).every(({ isr }) => isr.length === 2 && !isr.includes(host)),
  );
  context.note(`host ${host} has left the ISRs`);
  await context.sleep(500);
  await context.awaitProgress();
}

async function disturbInTurn(context: FaultContext): Promise<void> {
  const { cluster, topic, partitions } = context;
  for (const host of hosts) {
    for (const [fault, inject] of Object.entries(injections)) {
      const end = await inject(context, nodesOn(host));
      await awaitServiceWithout(context, host, fault).finally(end);
      await expectState(context, `host ${host} has not returned`, () => cluster.isInSync(topic, partitions));
    }
  }
}

/** Only one host keeps the last acknowledged records. Its broker starts last, so the others could elect themselves. */
async function cutPowerWhileSetAside(context: FaultContext): Promise<void> {
  const { cluster } = context;
  const slow = oneOf(hosts, context);
  const [replaced, intact] = hosts.filter((host) => host !== slow) as [number, number];
  await slowDisk(context, nodesOn(slow));
  await awaitServiceWithout(context, slow, 'has a slow disk');
  // A record that is acknowledged without this disk's sync is then certain to be lost.
  context.shim(`broker-${intact}`).setSyncs({ fails: false, delayMs: Number.POSITIVE_INFINITY });
  await context.sleep(500);
  await cutPower(context, nodeNames);
  for (const node of nodeNames) context.shim(node).reset();
  for (const node of nodesOn(replaced)) context.note(`${node}: ${emptied(context, cluster.node(node).directory)}`);
  await cluster.startNodes(nodeNames.filter((node) => node !== `broker-${intact}`));
  await cluster.refresh();
  await expectState(context, 'the old session did not expire', () => !cluster.view.registered.has(intact));
  await context.sleep(context.faultMs / 2);
  await cluster.startNodes([`broker-${intact}`]);
  await context.awaitProgress();
}

const common = {
  layout: { name: 'hosts', brokersPerHost: 1, isCombined: false, replicas: 3 },
  hasDefaultTimeouts: true,
  needs: ['shim'],
  isSurvivable: false,
  losesPageCache: true,
} as const;

export const badHostFaults: readonly Fault[] = [
  {
    ...common,
    name: 'set-aside-power-loss',
    doc: 'all hosts lose power while one is set aside, and the disk of another one is replaced',
    run: cutPowerWhileSetAside,
  },
  {
    ...common,
    name: 'bad-hosts-in-turn',
    doc: 'the same after each host in turn had a slow disk, and was starved, frozen and killed',
    run: async (context) => {
      await disturbInTurn(context);
      await cutPowerWhileSetAside(context);
    },
  },
];
