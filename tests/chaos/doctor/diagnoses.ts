import { existsSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { client, type Endpoint } from '../../harness/faults/network.ts';
import { faults } from '../cells.ts';
import { nodeNames } from '../cluster/chaos-cluster.ts';
import type { Fault, FaultContext } from '../faults/fault.ts';
import { groupFaults } from '../faults/groups.ts';

/** What a fault has done so far. */
export interface Injury {
  readonly context: FaultContext;
  /** The nodes that its notes name. */
  readonly victims: readonly Endpoint[];
  /** The directions that it has cut or delayed. */
  readonly links: readonly (readonly [Endpoint, Endpoint])[];
}

/** What `naru doctor` must say about a family of faults. The test runs every command that it advises. */
export interface Diagnosis {
  readonly faults: RegExp;
  /**
   * Each pattern must match a finding while the fault is held at its first wait. Without them, the fault ends
   * by itself and runs to its end, after which no finding may remain.
   */
  causes?(injury: Injury): readonly string[];
  /** Holds the fault at a later wait. */
  isComplete?(context: FaultContext): boolean;
  /** The fault shows only while the coordinators write. */
  readonly needsChanges?: boolean;
  /** Work that no command can do. The findings of the causes must advise it. */
  readonly byHand?: { readonly advice: RegExp; repair(injury: Injury): unknown };
}

export const allFaults: readonly Fault[] = [...faults, ...groupFaults];

const spoken = (name: Endpoint): string => name.replace('-', ' ');
const ofVictims =
  (pattern: string) =>
  ({ victims }: Injury): string[] =>
    victims.map((name) => pattern.replace('NODE', spoken(name)));

function downNodes({ context }: Injury): string[] {
  return context.cluster.nodes.filter(({ isUp }) => !isUp).map(({ name }) => `${spoken(name)} is not running`);
}

/** A finding must name both ends of a link that is cut. An isolated node cannot report its other links. */
function cutLink({ context, links }: Injury): string[] {
  const patterns = [...links, ...links.map(([a, b]) => [b, a] as const)].flatMap(([from, to]) => {
    if (to === client) return [];
    const target = `(?:${context.cluster.network.advertisedHost(to)}:|cannot (?:reach|fetch from) ${spoken(to)})`;
    return from === client ? `bootstrap server ${target}` : `${spoken(from)}[^:]* reports?: .*${target}`;
  });
  return [patterns.join('|')];
}

function resetShims({ context }: Injury): void {
  for (const name of nodeNames) context.shim(name).reset();
}

async function remount({ context: { cluster, leader } }: Injury): Promise<void> {
  await cluster.node(leader).stop();
  for (const path of ['data', 'data-2'].map((name) => join(cluster.node(leader).directory, name))) {
    if (!existsSync(`${path}.unmounted`)) continue;
    rmSync(path, { recursive: true });
    renameSync(`${path}.unmounted`, path);
  }
}

const network = { advice: /repair the network/, repair: ({ context }: Injury) => context.cluster.network.heal() };
const clocks = { advice: /chrony/, repair: resetShims };
const space = {
  advice: /free space/,
  repair: ({ context }: Injury) => context.cluster.namesOf('broker').map((name) => context.diskOf(name).free()),
};

/** The first match applies. */
const diagnoses: readonly Diagnosis[] = [
  // These faults restart their own victims.
  { faults: /^(?:none|bounce-.*|rolling-restart.*|power-loss-(?:total|repeated))$/ },
  // A group replaces its members by itself.
  { faults: /^(?:(?:kill|pause)-members|members-come-and-go|group-storm)$/ },
  // These are procedures of an operator.
  { faults: /^(?:recycle-.*|reassign(?:-and-kill)?|grow-and-shrink|replace-coordinator|move-directories)$/ },
  // A node repairs its damaged files when it starts.
  { faults: /^(?:(?:kill|power-loss|damage)-.*|stop-without-coordinators|recover-coordinators)$/, causes: downNodes },
  {
    faults: /^outage-/,
    isComplete: ({ cluster }) => cluster.nodes.some(({ isUp }) => !isUp),
    causes: (injury) => [...downNodes(injury), 'no leader and cannot be used.*waits for broker|acks=all are rejected'],
  },
  { faults: /^pause-/, causes: ofVictims('NODE is suspended') },
  { faults: /^(?:cut|stall)-/, causes: cutLink, byHand: network },
  {
    faults: /^delay-/,
    causes: ({ links }) => links.flatMap(([from, to]) => (from === client ? `${spoken(to)} takes \\d+ ms` : [])),
    byHand: network,
  },
  {
    faults: /^failing-sync-/,
    needsChanges: true,
    causes: ofVictims('NODE is not running; it has exited with: .*(?:EIO|[Ii]nput/output error)'),
    byHand: { advice: /failed disk/, repair: resetShims },
  },
  {
    faults: /^slow-sync-/,
    needsChanges: true,
    causes: ofVictims('NODE reports: the disk is slow'),
    byHand: { advice: /replace the disk/, repair: resetShims },
  },
  { faults: /^full-disk-/, causes: ofVictims('NODE reports: the disk is full'), byHand: space },
  {
    faults: /^full-directory$/,
    causes: ({ context }) => [`the disk is full: .*${context.leader}/data `],
    byHand: space,
  },
  {
    faults: /^unmount-directory$/,
    causes: ofVictims('NODE reports: the data directory .* offline'),
    byHand: { advice: /Mount or replace the disk/, repair: remount },
  },
  {
    faults: /^descriptors-/,
    causes: () => ['broker \\d may open 256 files'],
    byHand: { advice: /raise the limit/, repair: ({ context }) => context.cluster.holdConnections(0) },
  },
  { faults: /^clock-jump-/, causes: ofVictims('the clock of NODE is at least .* ahead'), byHand: clocks },
  { faults: /^clock-strobe$/, causes: () => nodeNames.map((name) => `the clock of ${spoken(name)}`), byHand: clocks },
];

export function diagnosisOf({ name }: Fault): Diagnosis | undefined {
  return diagnoses.find((each) => each.faults.test(name));
}
