import { CoordinatorError, type CoordinatorSession, openSession } from '@naru/coordinator-client';
import { sleep } from '@naru/runtime';
import type { SeededRandom } from '@naru/runtime/simulated';
import { require } from './violation.ts';
import { coordinatorPort, type World } from './world.ts';

const paths = ['/register-0', '/register-1'];
const pauseMsMax = 300;

/**
 * Checks Z8, Z9 and Z12 with sessions that read and write two znodes. Every write is a compare-and-set, and every state
 * of a znode has its own zxid. Linearizability is therefore an order of numbers: an operation that starts after another
 * has completed sees at least its zxid, and no zxid is written twice.
 */
export class Registers {
  readonly #world: World;
  /** By path: the largest zxid in any response. */
  readonly #latest = new Map<string, number>();
  readonly #written = new Set<string>();
  /** By session: when its last completed operation was sent. */
  readonly #touchedMs = new Map<string, number>();
  #isRunning = true;
  answered = 0;
  failure: unknown;

  constructor(world: World) {
    this.#world = world;
  }

  start(): void {
    for (const host of ['admin', 'p1']) {
      this.#run(host).catch((error: unknown) => {
        this.failure ??= error;
      });
    }
  }

  stop(): void {
    this.#isRunning = false;
  }

  /**
   * Z12: no session expires shortly after its client received a response. `sessions` are those in the newest tree. A
   * broken stream shortens the timeout to `session.disconnect.grace.ms`, and the client cannot know whether a stream
   * broke.
   */
  checkSessions(sessions: ReadonlyMap<string, unknown>): void {
    for (const [id, touchedMs] of this.#touchedMs) {
      if (sessions.has(id)) continue;
      this.#touchedMs.delete(id);
      const silentMs = this.#world.sim.nowMs - touchedMs;
      require(silentMs >= this.#graceMs, 'Z12', () =>
        `session ${id} expired ${silentMs.toFixed(0)} ms after its last response; the minimum is ${this.#graceMs} ms`);
    }
  }

  get #timeoutMs(): number {
    return this.#world.sessionTimeoutMs;
  }

  get #graceMs(): number {
    return Math.min(this.#timeoutMs, Number(this.#world.parameters.coordinatorSettings['session.disconnect.grace.ms']));
  }

  async #run(host: string): Promise<void> {
    const { runtime } = this.#world.node(host);
    const random = this.#world.sim.random.fork(`registers of ${host}`);
    const servers = this.#world.coordinatorIds.map((id) => `c${id}:${coordinatorPort}`);
    while (this.#isRunning) {
      try {
        const session = await openSession(runtime, { servers, timeoutMs: this.#timeoutMs });
        while (this.#isRunning && session.state !== 'expired') {
          await this.#operate(session, random);
          await sleep(runtime.timers, random.nextInt(pauseMsMax));
        }
      } catch (error) {
        if (!(error instanceof CoordinatorError)) throw error;
        await sleep(runtime.timers, pauseMsMax);
      }
    }
  }

  async #operate(session: CoordinatorSession, random: SeededRandom): Promise<void> {
    const { sim } = this.#world;
    const path = paths[random.nextInt(paths.length)] as string;
    const sentMs = sim.nowMs;
    const { id } = session;
    const before = this.#latest.get(path) ?? 0;
    const node = await session.getData(path);
    this.#touched(id, sentMs);
    const seen = node?.stat.mzxid ?? 0;
    require(seen >= before, 'Z8', () => `${path}: zxid ${seen} was read after a response with ${before}`);
    this.#answered(path, seen);
    if (random.chance(0.5)) return;
    const data = Buffer.from(`${sentMs}`);
    const writtenMs = sim.nowMs;
    const { zxid } = await session.write([
      node === undefined
        ? { kind: 'create', path, data }
        : { kind: 'set-data', path, data, version: node.stat.version },
    ]);
    this.#touched(id, writtenMs);
    require(zxid > seen, 'Z8', () => `${path}: written at ${zxid} after it was read at ${seen}`);
    const name = `${path} after ${node?.stat.version}`;
    require(!this.#written.has(name), 'Z8', () => `${name} was written twice`);
    this.#written.add(name);
    this.#answered(path, zxid);
  }

  #touched(id: string, sentMs: number): void {
    this.answered++;
    this.#touchedMs.set(id, Math.max(sentMs, this.#touchedMs.get(id) ?? 0));
  }

  #answered(path: string, zxid: number): void {
    this.#latest.set(path, Math.max(zxid, this.#latest.get(path) ?? 0));
  }
}
