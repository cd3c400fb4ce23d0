/** What all programs share: their client, the faults around them, and their shutdown. */
import { inspect } from 'node:util';
import type { Client, ClientOptions, CloseOptions } from '@naru/client';
import { careless } from '../callbacks.ts';
import { call, watched } from '../calls.ts';
import { ignore, type Program } from '../program.ts';
import { bootstrapServers } from '../stage.ts';

export interface Closable {
  [Symbol.asyncDispose](): Promise<void>;
  close(options?: CloseOptions): Promise<void>;
}

export function clientOptions(
  program: Program,
  protocol = program.pick(['naru', 'kafka']),
  carelessness = 0.1,
): ClientOptions {
  const body = careless(program, 'logger', { carelessness });
  const log = (fields: { err?: unknown }, message: string): unknown => {
    program.note(`  log: ${message}`, ...(fields.err ? [fields.err] : []));
    program.hasExpiredSends ||= fields.err instanceof Error && fields.err.message.includes('delivery.timeout.ms');
    return body([], undefined);
  };
  return {
    bootstrapServers,
    protocol,
    runtime: Object.freeze({ ...program.runtime, [inspect.custom]: () => 'simulated' }),
    logger: { debug: ignore, info: log, warn: log, error: log },
    retryBackoffMs: 20,
    requestTimeoutMs: 2_000,
  };
}

export function startClient(program: Program, options = clientOptions(program)): Client {
  disturb(program);
  const create = (): Client => new program.sdk.Client(options);
  return watched(program, 'Client', call(program, 'Client.constructor', [options], create));
}

/** May slow the network down, so that the metadata arrives late, and may plan an outage. */
export function disturb(program: Program): void {
  const { sim } = program;
  if (program.chance(0.3)) sim.network.setDelay('app', 'b1', { minMs: 3, meanMs: 6 });
  if (!program.chance(0.3)) return;
  const [durationMs, resets] = [program.pick([0, 300, 2_500, 6_000]), program.chance(0.5)];
  sim.at(program.moment(), () => {
    program.note('an outage begins', { durationMs, resets });
    program.isDisturbed = true;
    if (resets) sim.network.resetConnections('app');
    sim.network.cut('app', 'b1');
    sim.at(durationMs, () => sim.network.healAll());
  });
}

/** Closes a part, and checks the deadline. The time for which the application blocks does not count. */
export async function close(program: Program, part: Closable, graceMs = 0): Promise<void> {
  const nowMs = (): number => program.runtime.clock.monotonicMs() - program.stage.process.blockedMs;
  program.isClosing = true;
  program.sim.at(0, () => (program.wasClosing = true));
  if (program.chance(0.6)) return (program.chance(0.5) ? part.close() : part[Symbol.asyncDispose]()).catch(ignore);
  const [timeoutMs, startMs] = [program.pick([0, 30, 500]), nowMs()];
  program.isHurried = true;
  await part.close({ timeoutMs }).catch(ignore);
  const tookMs = nowMs() - startMs;
  program.check(tookMs <= timeoutMs + graceMs + 100, 'close keeps its deadline', { timeoutMs, tookMs });
}

/**
 * Closes one of the parts when the work is finished, at any moment, or from a callback. Then closes the first part,
 * which owns the others.
 */
export async function shutDown(
  program: Program,
  parts: readonly [Closable, ...Closable[]],
  isFinished: () => boolean,
  graceMs = 0,
): Promise<void> {
  const closeAny = (): Promise<void> => close(program, program.pick(parts), graceMs);
  if (program.chance(0.3))
    program.actions.push(() => {
      program.isHurried = true;
      return closeAny();
    });
  if (program.chance(0.4)) await program.sleep(program.pick([0, 15]) + program.moment());
  else program.check(await program.until(() => program.isClosing || isFinished()), 'the work is finished');
  const closed = closeAny();
  if (program.chance(0.8)) await closed;
  await Promise.all([closed, close(program, parts[0], graceMs)]);
  program.check(await program.until(() => program.unsettled.size === 0), 'every call settles', ...program.unsettled);
}
