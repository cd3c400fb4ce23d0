import { AdministrationError, addCoordinator, QuorumClient, removeCoordinator } from '@naru/coordinator';
import { changeMembership, type MembershipChangeKind } from '@naru/coordinator-client';
import { RpcError } from '@naru/rpc';
import { sleep } from '@naru/runtime';
import { coordinatorPort, peerPort, type World } from './world.ts';

const pauseMs = 200;

/** Removes coordinators from the quorum and adds them again, one at a time: removed, learner, voter (row 34). */
export class QuorumMembers {
  readonly #world: World;
  /** The host that is being removed or added. */
  #recycled: string | undefined;
  failure: unknown;

  constructor(world: World) {
    this.#world = world;
  }

  /**
   * Returns false if another coordinator is being replaced, or if one may lose its store and the others would need this
   * one.
   */
  recycle(id: number, outMs: number): boolean {
    return this.#exclusively(id, () => this.#recycle(id, outMs));
  }

  /**
   * Adds a coordinator on a new machine and removes this one, with the operator's commands. Returns like `recycle`.
   * `beforeStop` runs between the removal and the end of the removed process.
   */
  replace(id: number, beforeStop?: () => Promise<void>): boolean {
    return this.#exclusively(id, () => this.#replace(id, beforeStop));
  }

  #exclusively(id: number, change: () => Promise<void>): boolean {
    if (this.#recycled !== undefined || !this.#canSpare(`c${id}`)) return false;
    this.#recycled = `c${id}`;
    change()
      .catch((error: unknown) => {
        this.failure ??= error;
      })
      .finally(() => {
        this.#recycled = undefined;
      });
    return true;
  }

  /** Whether `host` may lose synced data: not while the others need it. */
  mayForget(host: string): boolean {
    return this.#recycled === undefined || this.#recycled === host;
  }

  /** Whether all coordinators are confirmed voters again, and no membership change is in progress. */
  get isComplete(): boolean {
    if (this.#recycled !== undefined) return false;
    const leader = this.#leader();
    if (leader === undefined || this.#world.coordinators.get(leader)?.status().isChanging) return false;
    return this.#world.coordinatorIds.every((id) => this.#standing(leader, id) === 'voter' && this.#isConfirmed(id));
  }

  /**
   * If another coordinator failed before this one is confirmed, the election would wait for the failed one (row 70).
   */
  #isConfirmed(id: number): boolean {
    return this.#world.coordinators.get(id)?.status().isUnconfirmed === false;
  }

  #canSpare(host: string): boolean {
    return [...this.#world.forgetful].every((other) => other === host);
  }

  async #recycle(id: number, outMs: number): Promise<void> {
    const { timers } = this.#world.node('admin').runtime;
    await this.#until(id, 'remove', 'gone');
    await sleep(timers, outMs);
    await this.#until(id, 'add-learner', 'learner');
    await this.#until(id, 'promote', 'voter');
  }

  async #replace(oldId: number, beforeStop?: () => Promise<void>): Promise<void> {
    const world = this.#world;
    const id = Math.max(...world.coordinatorIds) + 1;
    const config = world.coordinatorConfig(id);
    const onNewHost = new QuorumClient(world.addMachine(`c${id}`).runtime, config);
    const client = new QuorumClient(world.node('admin').runtime, config);
    await this.#repeat(() => addCoordinator(onNewHost));
    world.setDeployed(`c${id}`, true);
    const isVoter = (leader = this.#leader()): boolean =>
      leader !== undefined && this.#standing(leader, id) === 'voter';
    while (!isVoter()) await sleep(client.runtime.timers, pauseMs);
    await this.#repeat(async () => {
      const { members, isChanging } = await client.leader();
      if (isChanging || members.some((member) => member.id === oldId)) await removeCoordinator(client, oldId);
    });
    if (beforeStop !== undefined) await beforeStop();
    world.setDeployed(`c${oldId}`, false);
  }

  /** Repeats a command until it succeeds, as an operator would. */
  async #repeat(command: () => Promise<void>): Promise<void> {
    for (let isDone = false; !isDone; await sleep(this.#world.node('admin').runtime.timers, pauseMs)) {
      try {
        await command();
        isDone = true;
      } catch (error) {
        if (!(error instanceof AdministrationError)) throw error;
      }
    }
  }

  /** Retries regardless of the previous result, until the leader reports the wanted role. */
  async #until(id: number, change: MembershipChangeKind, wanted: 'gone' | 'learner' | 'voter'): Promise<void> {
    const { runtime } = this.#world.node('admin');
    for (;;) {
      const leader = this.#leader();
      const standing = leader === undefined ? undefined : this.#standing(leader, id);
      // A coordinator that was added during the run promotes itself.
      if (standing === wanted || (wanted === 'learner' && standing === 'voter')) return;
      const place = `c${id}`;
      const member = {
        id,
        peerAddress: `${place}:${peerPort}`,
        clientAddress: `${place}:${coordinatorPort}`,
        voter: change !== 'add-learner',
      };
      if (leader !== undefined) {
        await changeMembership(runtime, `c${leader}:${coordinatorPort}`, change, member).catch((error: unknown) => {
          if (!(error instanceof RpcError)) throw error;
        });
      }
      await sleep(runtime.timers, pauseMs);
    }
  }

  /** The leader of the newest term. A paused leader may still be in an older term. */
  #leader(): number | undefined {
    const statuses = [...this.#world.coordinators.values()].map((coordinator) => coordinator.status());
    const term = Math.max(...statuses.map((status) => status.term));
    return statuses.find((status) => status.role === 'leader' && status.term === term)?.nodeId;
  }

  #standing(leader: number, id: number): 'gone' | 'learner' | 'voter' {
    const member = this.#world.coordinators
      .get(leader)
      ?.status()
      .members.find((each) => each.id === id);
    if (member === undefined) return 'gone';
    return member.voter ? 'voter' : 'learner';
  }
}
