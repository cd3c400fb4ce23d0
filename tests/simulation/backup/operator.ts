import { planRestore, selectPoint } from '@naru/broker';
import { type CoordinatorConfig, installBackup, QuorumClient } from '@naru/coordinator';
import { type backup, backupMethods, createRpc } from '@naru/rpc';
import { objectStoreOf, type Runtime, sleep } from '@naru/runtime';
import type { RunLog } from '../swarm/run-log.ts';
import { clientPort } from '../swarm/world.ts';
import { type BackupParameters, storeUrl } from './parameters.ts';

type Channel = Awaited<ReturnType<ReturnType<typeof createRpc>['connect']>>;

const timeout = { timeoutMs: 5_000 };

/** Does what `naru backup restore` does on an empty coordinator. By default it chooses the latest complete point. */
export async function installPoint(
  runtime: Runtime,
  config: CoordinatorConfig,
  round?: number,
  brokers?: readonly number[],
): Promise<void> {
  const selected = await selectPoint(objectStoreOf(runtime, storeUrl), { round });
  await installBackup(new QuorumClient(runtime, config), {
    request: selected.name,
    plan: () => planRestore(selected, { random: runtime.random, brokers }),
  });
}

/** The requests behind `naru backup`. Each is repeated, with brokers 1 to 3 in turn, until it succeeds. */
export class BackupOperator {
  readonly #runtime: Runtime;
  readonly #runLog: RunLog;

  constructor(runtime: Runtime, runLog: RunLog) {
    this.#runtime = runtime;
    this.#runLog = runLog;
  }

  enable(
    settings: Pick<BackupParameters, 'intervalMs' | 'retainedPoints' | 'objectBytes'>,
  ): Promise<backup.BackupStatus> {
    const request = { ...settings, url: storeUrl, excludedTopics: [], replacesExclusions: false };
    return this.#repeat((channel) => channel.call(backupMethods.enableBackup, request, timeout));
  }

  resume(): Promise<backup.BackupStatus> {
    return this.#repeat((channel) => channel.call(backupMethods.resumeBackup, { force: false }, timeout));
  }

  describe(): Promise<backup.BackupStatus> {
    return this.#repeat((channel) => channel.call(backupMethods.describeBackup, {}, timeout));
  }

  requestPoint(): Promise<backup.BackupStatus> {
    return this.#repeat((channel) => channel.call(backupMethods.requestBackupPoint, {}, timeout));
  }

  /** Requests points until one is complete, and returns its name. */
  async savePoint(): Promise<string> {
    for (;;) {
      let status = await this.requestPoint();
      const { requestedRound } = status;
      for (; status.endedRound < requestedRound; status = await this.describe()) await sleep(this.#runtime.timers, 100);
      if (status.lastComplete && status.lastComplete.round >= requestedRound) return status.lastComplete.name;
    }
  }

  async #repeat(call: (channel: Channel) => Promise<backup.BackupResponse>): Promise<backup.BackupStatus> {
    for (let attempt = 0; ; attempt++) {
      const response = await createRpc(this.#runtime)
        .connect({ host: `b${1 + (attempt % 3)}`, port: clientPort }, timeout)
        .then((channel) => call(channel).finally(() => void channel.close()))
        .catch((error: unknown) => ({ errorCode: -1, errorMessage: String(error), status: undefined }));
      if (response.errorCode === 0 && response.status !== undefined) return response.status;
      this.#runLog.write('admin', `backup: ${response.errorMessage}`);
      await sleep(this.#runtime.timers, 300);
    }
  }
}
