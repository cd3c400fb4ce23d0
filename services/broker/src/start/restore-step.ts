import { type CoordinatorSession, readTree } from '@naru/coordinator-client';
import { assert } from '@naru/runtime';
import { logConfigReader } from '../config/log-config-reader.ts';
import type { LogManager } from '../log/log-manager.ts';
import { applySnapshot } from '../metadata/metadata-builder.ts';
import { emptyImage } from '../metadata/metadata-image.ts';
import { createIfMissing } from '../metadata/registration.ts';
import { encodeJson } from '../metadata/znode-fields.ts';
import { subjectOf } from '../metadata/znode-paths.ts';
import { recoveryPaths } from '../restore/adoption.ts';
import { BrokerDownload } from '../restore/points/broker-download.ts';
import { decodeSource } from '../restore/points/restore-plan.ts';
import type { BrokerContext } from './broker-context.ts';

const progressIntervalMs = 1_000;
const pauseMsMin = 20;

/** Downloads the broker's logs before it reports them, if the coordinators were restored from a backup. */
export class RestoreStep {
  readonly #context: BrokerContext;
  readonly #logs: LogManager;
  #download: BrokerDownload | undefined;
  #completedMs: number | undefined;

  constructor(context: BrokerContext, logs: LogManager) {
    this.#context = context;
    this.#logs = logs;
  }

  /**
   * Publishes the progress of the download, which outlives a lost session. Returns whether the logs can be reported.
   * Throws `RestoreError` for a failure that needs an operator.
   */
  async advance(session: CoordinatorSession): Promise<boolean> {
    if (this.#completedMs !== undefined) return true;
    const { config, runtime, late } = this.#context;
    this.#download ??= await this.#start(session);
    const download = this.#download;
    if (download === undefined) return true;
    const path = recoveryPaths.progress(config['broker.id']);
    await createIfMissing(session, path, encodeJson({}));
    for (;;) {
      if ((await session.exists(recoveryPaths.done)) || this.#download !== download) return false;
      const { result, progress: text } = download;
      await session.write([{ kind: 'set-data', path, data: encodeJson({ text, hasFailed: result instanceof Error }) }]);
      if (result instanceof Error) throw result;
      if (result === 'complete') break;
      await download.wait(progressIntervalMs);
    }
    // The download has replaced the logs that were damaged at startup.
    await late.membership?.reportDamaged(this.#logs.damaged);
    this.#completedMs = runtime.clock.monotonicMs();
    return true;
  }

  /** Returns the pause before the next session. Brokers usually complete their downloads at about the same time. */
  shorten(pauseMs: number): number {
    if (this.#download === undefined) return pauseMs;
    const nowMs = this.#context.runtime.clock.monotonicMs();
    return Math.min(pauseMs, pauseMsMin + (nowMs - (this.#completedMs ?? nowMs)) / 4);
  }

  /** A recovery can complete without this broker, which then fetches the rest of its logs from their leaders. */
  async stop(): Promise<void> {
    await this.#download?.stop();
    this.#download = undefined;
  }

  async #start(session: CoordinatorSession): Promise<BrokerDownload | undefined> {
    const { runtime, config, dynamic, logger, health, late } = this.#context;
    const root = await session.getData(recoveryPaths.root);
    const source = root && decodeSource(root.path, root.data);
    if (source === undefined) return undefined;
    const { nodes, zxid } = await readTree(session, (path) => subjectOf(path).kind === 'topic');
    const replicas = [...applySnapshot(emptyImage, nodes, zxid, () => {}).topics.values()].flatMap((topic) =>
      topic.partitions.flatMap((each, partition) =>
        each.replicas.includes(config['broker.id']) ? [{ topicId: topic.id, partition }] : [],
      ),
    );
    const { gate } = late;
    assert(gate !== undefined, 'the removal gate exists before the broker joins');
    const logConfigOf = logConfigReader(() => dynamic.topicDefaults, logger);
    const download = new BrokerDownload({ runtime, logger, logs: this.#logs, gate, logConfigOf, source, replicas });
    health.begin('start-slow', () => `restoring ${source.description}: ${download.progress}`);
    return download;
  }
}
