import { cpSync, readdirSync, renameSync, rmSync, statSync, truncateSync } from 'node:fs';
import { basename, join } from 'node:path';
import { waitUntil } from '../../harness/wait.ts';
import { brokerCount, brokerNames, coordinatorNames } from '../cluster/chaos-cluster.ts';
import { flipBit } from '../cluster/power-loss.ts';
import { copiesOf } from './copies.ts';
import type { Fault, FaultContext } from './fault.ts';

/** Damage to the data directory of one broker. */
interface Damage {
  readonly name: string;
  readonly doc: string;
  /** Runs while the cluster is still serving clients. */
  readonly prepare?: (context: FaultContext, data: string) => Promise<void>;
  /** Runs while all nodes are down. */
  readonly apply: (context: FaultContext, data: string) => void;
}

const cutBytes = 16_384;

const damages: readonly Damage[] = [
  {
    name: 'deleted',
    doc: 'its partition directories are deleted',
    apply: (_, data) => {
      for (const directory of partitionDirectories(data)) rmSync(directory, { recursive: true });
    },
  },
  {
    name: 'cut',
    doc: `its logs lose their last ${cutBytes} bytes`,
    apply: (_, data) => {
      for (const segment of lastSegments(data)) {
        for (const { path, at } of copiesOf(segment, Math.max(0, statSync(segment).size - cutBytes)))
          truncateSync(path, at);
      }
    },
  },
  {
    name: 'flipped',
    doc: 'a bit flips in each of its logs, in the last batch or anywhere',
    apply: (context, data) => {
      for (const [index, path] of lastSegments(data).entries()) {
        const { size } = statSync(path);
        const position = index % 2 === 0 ? size - 2 : Math.floor(context.dice() * size);
        for (const copy of copiesOf(path, position)) flipBit(copy.path, copy.at, Math.floor(context.dice() * 8));
      }
    },
  },
  {
    name: 'older',
    doc: 'its data directory is replaced by an older copy',
    prepare: async (context, data) => {
      // The process is paused, so that the copy is consistent, like a file system snapshot.
      const node = context.cluster.node(context.leader);
      node.signal('SIGSTOP');
      await context.sleep(50);
      cpSync(data, `${data}.older`, { recursive: true, filter: (path) => basename(path) !== '.lock' });
      node.signal('SIGCONT');
      await context.sleep(context.faultMs / 3);
    },
    apply: (_, data) => {
      rmSync(data, { recursive: true });
      renameSync(`${data}.older`, data);
    },
  },
];

/** The whole cluster goes down, the files of the leader are damaged, and that broker restarts first (rows 66, 67). */
function outage(how: 'stop' | 'kill', damage: Damage): Fault {
  return {
    name: `outage-${how}-${damage.name}`,
    doc: `${how === 'stop' ? 'SIGTERM' : 'kill -9'} of all nodes; the leader returns first, but ${damage.doc}`,
    isSurvivable: false,
    needs: [],
    // After a graceful shutdown only the end of each log is read. The scrubber must find the rest before the run ends.
    brokerSettings: { 'log.scrub.interval.ms': '1000' },
    run: async (context) => {
      const { cluster, leader, followers } = context;
      const data = join(cluster.node(leader).directory, 'data');
      const { view } = cluster;
      const expect = async (failure: string, condition: () => boolean): Promise<void> => {
        if (!(await waitUntil(condition, 30_000))) throw new Error(`${failure}: ${view.describe(context.topic)}`);
      };
      await damage.prepare?.(context, data);
      await expect('the ISRs were not complete', () => view.isFull(context.topic, context.partitions, brokerCount));
      if (how === 'kill') await Promise.all(cluster.nodes.map((node) => node.kill()));
      // The broker that stops last remains the only member of every ISR.
      const brokerGroups = context.dice() < 0.5 ? [brokerNames] : [followers, [leader]];
      for (const names of [...brokerGroups, coordinatorNames]) {
        await Promise.all(names.map((name) => cluster.node(name).stop()));
      }
      damage.apply(context, data);
      context.note(`${leader}: ${damage.doc}`);
      await cluster.startNodes(coordinatorNames);
      await cluster.refresh();
      // Until the old sessions expire, the broker would consider the other brokers alive and remove itself from every
      // ISR.
      await expect('the old sessions did not expire', () => view.registered.size === 0);
      await cluster.startNodes([leader]);
      // As the controller and the only live broker, it has every opportunity to elect itself.
      await expect(`${leader} did not become the controller`, () => `broker-${view.controller}` === leader);
      await context.sleep(context.faultMs / 6);
      context.note(`${followers[0]} returns; ${view.describe(context.topic)}`);
      await cluster.startNodes(followers.slice(0, 1));
      await context.sleep(context.faultMs / 6);
    },
  };
}

export const outageFaults: readonly Fault[] = damages.flatMap((damage) => [
  outage('stop', damage),
  outage('kill', damage),
]);

function partitionDirectories(data: string): string[] {
  const names = readdirSync(data).filter((name) => /-(0|[1-9]\d*)$/.test(name));
  if (names.length === 0) throw new Error(`no partition directory in ${data}`);
  return names.sort().map((name) => join(data, name));
}

/** Returns the last non-empty segment of each non-empty log. */
function lastSegments(data: string): string[] {
  return partitionDirectories(data).flatMap((directory) => {
    const segments = readdirSync(directory).filter((name) => name.endsWith('.log'));
    const paths = segments.sort().map((name) => join(directory, name));
    return paths.findLast((path) => statSync(path).size > 0) ?? [];
  });
}
