import type { Logger } from '@naru/observability';
import type { Timer, Timers } from '@naru/runtime';

const intervalMs = 10_000;

/** The part of the SDK's admin client that reads settings. */
interface ConfigReader {
  describeConfigs(resources: readonly { readonly type: 'topic'; readonly name: string }[]): {
    settled(): Promise<readonly { readonly entries: readonly { readonly name: string; readonly value?: unknown }[] }[]>;
  };
}

/** Notices when a topic in which a running service keeps its state gets a cleanup policy that deletes records. */
export class PolicyWatch {
  /** The last known problem. It stays while the settings cannot be read. */
  problem: string | undefined;
  #timer: Timer | undefined;

  constructor(admin: ConfigReader, topics: readonly string[], timers: Timers, logger: Logger) {
    const check = async (): Promise<void> => {
      const described = await admin.describeConfigs(topics.map((name) => ({ type: 'topic', name }))).settled();
      const policies = described.map(({ entries }) => entries.find(({ name }) => name === 'cleanup.policy')?.value);
      const topic = topics.find((_, i) => String(policies[i]).includes('delete'));
      if (topic === undefined && policies.includes(undefined)) return;
      const problem = topic && `retention deletes the state in the topic ${topic}: set its cleanup.policy to compact`;
      if (problem !== undefined && problem !== this.problem) logger.error({ topic }, problem);
      this.problem = problem;
    };
    const schedule = (): void => {
      const next = (): void => this.#timer && schedule();
      this.#timer = timers.after(intervalMs, () => void check().then(next, next));
    };
    if (topics.length > 0) schedule();
  }

  close(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
