import { readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Endpoint } from '../../harness/faults/network.ts';
import { brokerNames, coordinatorNames, nodeNames } from '../cluster/chaos-cluster.ts';
import { type Dice, filesBelow, flipBit, losePower } from '../cluster/power-loss.ts';
import { copiesOf, segmentPath } from './copies.ts';
import { type Fault, type FaultContext, holdWithoutExit, resumeMs, type Targets } from './fault.ts';

type Choice = (targets: Targets) => readonly Endpoint[];

/** The nodes lose power simultaneously. Without `dice`, none of their unsynced writes survive. */
export async function cutPower(context: FaultContext, victims: readonly Endpoint[], dice?: Dice): Promise<void> {
  await Promise.all(victims.map((victim) => context.cluster.node(victim).kill()));
  for (const victim of victims) context.note(`${victim}: ${losePower(context.shim(victim).disk, dice)}`);
}

/** The nodes restart in the middle of the fault. */
function powerLoss(name: string, doc: string, isSurvivable: boolean, choose: Choice): Fault {
  return {
    name: `power-loss-${name}`,
    doc: `power loss of ${doc}: unsynced data is lost, partly lost or torn`,
    isSurvivable,
    needs: ['shim'],
    losesPageCache: true,
    run: async (context) => {
      const victims = choose(context);
      await cutPower(context, victims, context.dice);
      await context.sleep(context.faultMs / 3);
      await context.cluster.startNodes(victims);
      await context.sleep(context.faultMs / 2);
    },
  };
}

/** Each step runs after a restart and decides when the power fails again. */
function totalPowerLoss(
  name: string,
  doc: string,
  steps: readonly ((context: FaultContext) => Promise<void>)[],
): Fault {
  return {
    name: `power-loss-${name}`,
    doc: `all six nodes lose power and all unsynced writes, ${doc}`,
    isSurvivable: false,
    needs: ['shim'],
    losesPageCache: true,
    run: async (context) => {
      for (const step of [...steps, underLoad]) {
        await cutPower(context, nodeNames);
        await context.cluster.startNodes(nodeNames);
        await step(context);
      }
    },
  };
}

function duringRecovery(context: FaultContext): Promise<void> {
  return context.sleep(context.dice() * 300);
}

async function underLoad(context: FaultContext): Promise<void> {
  await context.awaitProgress();
  await context.sleep((context.dice() * context.faultMs) / 3);
}

function syncs(
  name: string,
  doc: string,
  isSurvivable: boolean,
  choose: Choice,
  how: { fails: boolean; delayMs: number },
): Fault {
  return {
    name,
    doc,
    isSurvivable,
    needs: ['shim'],
    run: async (context) => {
      const victims = choose(context);
      context.note(victims.join(', '));
      for (const victim of victims) context.shim(victim).setSyncs(how);
      await context.sleep(context.faultMs);
    },
  };
}

/** Damages the files of one node while it is down. No more than one copy of any data is damaged. */
function damage(
  name: string,
  doc: string,
  choose: Choice,
  apply: (context: FaultContext, directory: string) => string,
): Fault {
  return {
    name: `damage-${name}`,
    doc: `${doc}, while it is down`,
    isSurvivable: true,
    needs: [],
    run: async (context) => {
      const victim = choose(context)[0] as Endpoint;
      const node = context.cluster.node(victim);
      await node.kill();
      context.note(`${victim}: ${apply(context, node.directory)}`);
      await context.sleep(context.faultMs / 6);
      await node.start();
      await context.sleep(context.faultMs / 2);
    },
  };
}

function fullDisk(name: string, choose: Choice): Fault {
  return {
    name: `full-disk-${name}`,
    doc: `the disk of a ${name} is full (row 73)`,
    isSurvivable: true,
    resumeMs,
    needs: ['mount'],
    run: async (context) => {
      const victim = choose(context)[0] as Endpoint;
      context.note(victim);
      context.diskOf(victim).fill();
      await holdWithoutExit(context);
      context.diskOf(victim).free();
    },
  };
}

/** The largest file in a node's data directory that matches the pattern. */
function largest(directory: string, pattern: RegExp): string {
  const files = filesBelow(join(directory, 'data')).filter((path) => pattern.test(path));
  const [first] = files.sort((a, b) => statSync(b).size - statSync(a).size);
  if (first === undefined) throw new Error(`no file matches ${pattern} below ${directory}`);
  return first;
}

function short(path: string): string {
  return path.split('/').slice(-2).join('/');
}

function flip(context: FaultContext, path: string): string {
  const { size } = statSync(path);
  const at = Math.floor(context.dice() * size * 0.8);
  const copies = segmentPath.test(path) ? copiesOf(path, at) : [{ path, at }];
  for (const copy of copies) flipBit(copy.path, copy.at, Math.floor(context.dice() * 8));
  return copies.map((copy) => `${short(copy.path)}: bit flipped at ${copy.at}`).join(', ');
}

const leader: Choice = (targets) => [targets.leader];
const follower: Choice = (targets) => targets.followers.slice(0, 1);
const coordinatorLeader: Choice = (targets) => [targets.coordinatorLeader];
const slow = { fails: false, delayMs: 1_000 };
const failing = { fails: true, delayMs: 0 };

export const diskFaults: readonly Fault[] = [
  powerLoss('everything', 'all six nodes', false, () => nodeNames),
  totalPowerLoss('total', 'once', []),
  totalPowerLoss('repeated', 'three times under load and once just after a restart', [
    underLoad,
    duringRecovery,
    underLoad,
  ]),
  powerLoss('all-brokers', 'all brokers', false, () => brokerNames),
  powerLoss('all-coordinators', 'all coordinators', false, () => coordinatorNames),
  powerLoss('leader', 'the leader', true, leader),
  powerLoss('coordinator-leader', "the coordinators' leader", true, coordinatorLeader),
  syncs('failing-sync-leader', 'syncs of the leader fail with EIO (row 56)', true, leader, failing),
  syncs('failing-sync-follower', 'syncs of a follower fail with EIO (row 56)', true, follower, failing),
  syncs(
    'failing-sync-coordinator-leader',
    "syncs of the coordinators' leader fail with EIO",
    true,
    coordinatorLeader,
    failing,
  ),
  syncs('slow-sync-leader', 'a sync of the leader takes a second longer', true, leader, slow),
  syncs('slow-sync-follower', 'a sync of a follower takes a second longer', true, follower, slow),
  syncs(
    'slow-sync-coordinator-leader',
    "a sync of the coordinators' leader takes a second longer (row 27)",
    true,
    coordinatorLeader,
    slow,
  ),
  fullDisk('leader', leader),
  fullDisk('follower', follower),
  damage(
    'log-of-follower',
    'a bit flips in the middle of a log of a follower (row 57)',
    follower,
    (context, directory) => flip(context, largest(directory, segmentPath)),
  ),
  damage(
    'log-of-leader',
    'a bit flips in the middle of a log of the leader (rows 21, 57)',
    leader,
    (context, directory) => flip(context, largest(directory, segmentPath)),
  ),
  damage('cut-log-of-follower', 'a log of a follower is truncated to half its size', follower, (_, directory) => {
    const path = largest(directory, segmentPath);
    const copies = copiesOf(path, Math.floor(statSync(path).size / 2));
    for (const copy of copies) truncateSync(copy.path, copy.at);
    return copies.map((copy) => `${short(copy.path)}: truncated to ${copy.at} bytes`).join(', ');
  }),
  damage(
    'checkpoints-of-follower',
    'bits and digits change in the checkpoint, the manifest and the log states of a follower (rows 62, 64)',
    follower,
    damageNumbers,
  ),
  damage(
    'checkpoints-of-leader',
    'the same in the files of the leader, which becomes leader again (row 64)',
    leader,
    damageNumbers,
  ),
  damage('empty-follower', 'the data directory of a follower is emptied (row 9)', follower, emptied),
  damage('empty-leader', 'the data directory of the leader is emptied (row 9)', leader, emptied),
  damage(
    'store-of-coordinator',
    'a bit flips in the store of a coordinator (row 63)',
    (targets) => targets.coordinatorFollowers.slice(0, 1),
    (context, directory) => flip(context, largest(directory, /\.(?:log|ldb)$/)),
  ),
];

export function emptied(_: FaultContext, directory: string): string {
  const data = join(directory, 'data');
  for (const name of readdirSync(data)) rmSync(join(data, name), { recursive: true, force: true });
  return 'emptied';
}

/** A flipped bit usually makes a file unreadable, whereas a changed digit does not. */
function damageNumbers(context: FaultContext, directory: string): string {
  const paths = filesBelow(join(directory, 'data')).filter((path) =>
    /(?:checkpoint|log-state|log-manifest)$/.test(path),
  );
  const damaged = paths
    .filter((path) => statSync(path).size > 0)
    .map((path) => (context.dice() < 0.3 ? flip(context, path) : changeDigit(context, path)));
  return damaged.join('; ');
}

function changeDigit(context: FaultContext, path: string): string {
  const text = readFileSync(path, 'latin1');
  const digits = [...text.matchAll(/\d/g)].map(({ index }) => index);
  const at = digits[Math.floor(context.dice() * digits.length)] ?? 0;
  const other = (Number(text[at]) + 1 + Math.floor(context.dice() * 9)) % 10;
  writeFileSync(path, `${text.slice(0, at)}${other}${text.slice(at + 1)}`, 'latin1');
  return `${short(path)}: ${text[at]} became ${other} at ${at}`;
}
