import { describe, expect, test } from 'vitest';
import type { Raft } from '../src/raft.ts';
import type { Message, NodeId } from '../src/types.ts';
import { Checkers } from './checkers.ts';
import { type Envelope, SimulatedNode } from './cluster.ts';
import { Prng } from './prng.ts';
import { soundRules } from './rules.ts';

/** Orders of events that the random runs rarely reach. The checkers watch every step. */
class Stage {
  readonly #checkers = new Checkers();
  readonly #voters: NodeId[];
  readonly #network: Envelope[] = [];
  #machines = 0;

  constructor(size: number) {
    this.#voters = Array.from({ length: size }, (_, at) => at + 1);
  }

  /** Starts a process with an empty disk. */
  start(id: NodeId): SimulatedNode {
    const options = {
      nodes: this.#voters,
      configuration: { voters: this.#voters, outgoing: [], learners: [] },
      rules: soundRules,
      random: new Prng(id),
      checkers: this.#checkers,
      recovers: true,
    };
    const node = new SimulatedNode(id, options, (envelope) => this.#network.push(envelope), this.#machines++);
    node.start();
    return node;
  }

  /** Delivers messages among `nodes` until none is left. Messages to other ids are lost. */
  settle(nodes: readonly SimulatedNode[], isLost: (message: Message) => boolean = () => false): void {
    for (const node of nodes) node.work();
    while (this.#network.length > 0 || nodes.some(({ writing }) => writing)) {
      for (const node of nodes) node.finishWrite();
      for (const { message, chain } of this.#network.splice(0)) {
        if (!isLost(message)) nodes.find(({ id }) => id === message.to)?.receive({ message, chain });
      }
    }
  }

  /** The first of `nodes` campaigns. Returns whether it leads afterwards. */
  elect(nodes: readonly SimulatedNode[], isLost?: (message: Message) => boolean): boolean {
    for (const node of nodes) raftOf(node).stepDown();
    raftOf(nodes[0]).campaign();
    this.settle(nodes, isLost);
    return raftOf(nodes[0]).role === 'leader';
  }

  /** The first of `nodes` sends heartbeats. */
  heartbeat(nodes: readonly SimulatedNode[], isLost?: (message: Message) => boolean): void {
    raftOf(nodes[0]).tick();
    raftOf(nodes[0]).tick();
    this.settle(nodes, isLost);
  }

  /** The first of `nodes` sends heartbeats and a proposal. Returns whether that is committed. */
  write(nodes: readonly SimulatedNode[], isLost?: (message: Message) => boolean): boolean {
    const leader = raftOf(nodes[0]);
    leader.propose(Buffer.from('x'));
    this.heartbeat(nodes, isLost);
    return leader.commitIndex === leader.logEnd.index;
  }
}

const raftOf = (node: SimulatedNode | undefined) => node?.raft as Raft;

function restart(...nodes: SimulatedNode[]): void {
  for (const node of nodes) {
    node.crash();
    node.start();
  }
}

/** Node 3 leads, and all are confirmed. */
function three() {
  const stage = new Stage(3);
  const [old, n2, n3] = [stage.start(1), stage.start(2), stage.start(3)];
  expect(stage.elect([n3, old, n2])).toBe(true);
  return { stage, old, n2, n3 };
}

describe('row 70: the old process of node 1 still runs', () => {
  test('a voter that has acknowledged step 2 and missed the rest does not elect with it', () => {
    const { stage, old, n2, n3 } = three();
    const replacement = stage.start(1);
    const isLate = (message: Message) => message.to === 2 && raftOf(replacement).commitIndex > 0;
    stage.write([n3, replacement, n2], (message) => message.to === 2 && (message.kind === 'append' || isLate(message)));
    expect(stage.write([n3, replacement])).toBe(true);
    expect(stage.elect([n2, old])).toBe(false);
    expect(stage.elect([old, n2])).toBe(false);
    raftOf(n2).forceElection(false);
    stage.settle([n2, old]);
    expect(raftOf(n2).leader).toBe(0);
  });

  test.each([1, 3])('an election of node %i does not confirm the replacement before node 2 knows of it', (id) => {
    const { stage, old, n2, n3 } = three();
    const replacement = stage.start(1);
    replacement.rollBack(old.copyDisk());
    replacement.start();
    const pair = id === 1 ? [replacement, n3] : [n3, replacement];
    expect(stage.elect([...pair, n2], ({ to, kind }) => to === 2 && !kind.endsWith('vote'))).toBe(true);
    expect(stage.write(pair)).toBe(false);
    expect(stage.write([...pair, n2])).toBe(true);
    expect(stage.write(pair)).toBe(true);
  });

  test('a leader that unconfirmed voters have elected does not adopt an outdated view', () => {
    const stage = new Stage(5);
    const [old, n2, n3, n4, n5] = [stage.start(1), stage.start(2), stage.start(3), stage.start(4), stage.start(5)];
    stage.elect([n2, old, n3, n4, n5]);
    const replacement = stage.start(1);
    stage.write([n2, replacement, n3, n4]);
    expect(stage.write([n2, replacement, n4])).toBe(true);
    restart(n2, n4);
    const isLost = ({ kind, to }: Message) => kind === 'append' || (kind === 'heartbeat' && to !== 5);
    expect(stage.elect([n2, old, n4, n5], isLost)).toBe(true);
    stage.heartbeat([n2, n5], isLost);
    // The first attempt only brings the later term to node 3.
    for (let attempt = 0; attempt < 2; attempt++) expect(stage.elect([n3, old, n5])).toBe(false);
  });

  test('its late response does not make the replacement unconfirmed while node 2 is down', () => {
    const { stage, old, n2, n3 } = three();
    const buffered: Message[] = [];
    stage.heartbeat([n3, n2], (message) => message.to === 1 && buffered.push(message) > 0);
    const replacement = stage.start(1);
    stage.write([n3, replacement, n2]);
    for (const message of buffered) old.receive({ message, chain: undefined });
    expect(stage.write([n3, replacement])).toBe(true);
    expect(buffered).not.toEqual([]);
  });

  test('a vote is for one incarnation: it is not given to the other, and does not count there', () => {
    const { stage, old, n2, n3 } = three();
    const replacement = stage.start(1);
    stage.heartbeat([n3, replacement, n2]);
    stage.heartbeat([n3, replacement, n2]);
    expect(raftOf(replacement).standing).toBe('confirmed');
    for (const node of [old, replacement]) raftOf(node).step({ kind: 'timeout-now', from: 3, to: 1, term: 1 });
    old.work();
    old.finishWrite();
    // Both requests reach node 2, that of the old process first, and both responses reach the replacement.
    stage.settle([replacement, n2]);
    expect(raftOf(replacement).role).toBe('candidate');
  });
});
