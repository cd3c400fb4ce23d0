/** The calls that a program makes while it reads, from its callbacks and at any moment. */
import type { CommitCallback, OffsetToCommit } from '@naru/client';
import { resultCallback } from '../callbacks.ts';
import { expectToSettle } from '../calls.ts';
import { finish, type Inputs, skip } from '../model/inputs.ts';
import type { Program } from '../program.ts';
import { partitionsOf } from '../stage.ts';
import type { AnyConsumer } from './reader.ts';

const first = (): { topic: string; partition: number } => ({ topic: 'in', partition: 0 });

export function lookups(program: Program, consumer: AnyConsumer): Promise<unknown> {
  return Promise.all([
    [consumer.assignment(), consumer.subscription(), consumer.paused(), consumer.groupMetadata()],
    [consumer.health(), consumer.counters, consumer.lag(), consumer.isClosing],
    consumer.partitionsFor('in'),
    consumer.beginningOffsets([first()]),
    consumer.endOffsets([first()]),
    consumer.offsetsForTimes([{ ...first(), timestamp: 0 }]),
    consumer.committed([first()], { timeoutMs: 500 }),
    consumer.position(first(), { signal: program.signal() }),
    consumer.currentLag(first()),
  ]);
}

export function steering(program: Program, consumer: AnyConsumer, attach: () => void): (() => unknown)[] {
  const pause = async (): Promise<void> => {
    consumer.pause([program.pick(partitionsOf('in'))]);
    await program.sleep(program.moment());
    // A pause outlasts a rebalance, during which the partition cannot be resumed.
    const resume = async (): Promise<void> => {
      await program.until(() => program.isClosing || consumer.assignment().length === 2);
      if (!program.isClosing) consumer.resume(partitionsOf('in'));
    };
    void resume();
  };
  return [
    pause,
    () => consumer.wakeup(),
    () => consumer.enforceRebalance(),
    () => consumer.unsubscribe().finally(attach),
  ];
}

/** Commits and seeks, with which the application itself decides what is processed. */
export function commits(program: Program, consumer: AnyConsumer, inputs: Inputs): (() => unknown)[] {
  const ofFirst = inputs.all.filter(({ partition }) => partition === 0);
  const firstOpen = (): bigint => BigInt(ofFirst.find(({ isDone }) => !isDone)?.offset ?? 0);
  const drawOffsets = (): OffsetToCommit[] | undefined => {
    if (program.chance(0.5)) return [{ ...first(), offset: firstOpen(), metadata: '', leaderEpoch: 0 }];
    if (!inputs.isAcknowledged) finish(inputs.all.filter(({ wasDelivered }) => wasDelivered));
    return undefined;
  };
  const onCommit = resultCallback(program, 'commit callback');
  const commitAsync = (): void => {
    const [offsets, { promise, resolve }] = [drawOffsets(), Promise.withResolvers<void>()];
    const callback: CommitCallback = (...values) => {
      resolve();
      return onCommit(...values);
    };
    if (offsets === undefined) consumer.commitAsync(callback);
    else consumer.commitAsync(offsets, callback);
    expectToSettle(program, 'the commit callback', promise);
  };
  const seekToEnd = (): void => {
    consumer.seekToEnd([first()]);
    skip(ofFirst);
  };
  return [
    () => consumer.commitSync(drawOffsets(), { timeoutMs: 1_000 }),
    commitAsync,
    () => consumer.seek(first(), firstOpen()),
    () => consumer.seekToBeginning([first()]),
    seekToEnd,
  ];
}
