import { ConnectorSecrets, HttpError, mayBeSecret, type RestUser } from '@naru/http';
import { version } from '@naru/observability/version';
import type { Properties } from '../api/plugin.ts';
import type { Herder } from '../herder/herder.ts';
import { attempt } from '../herder/waiting.ts';
import { statusKeys, taskId } from '../storage/status-state.ts';
import { type WarningView, warningViews, withWorkerUrl } from './warning-views.ts';

/** After this time, a read returns what the worker knows, so that it also works while the brokers are down. */
export const catchUpMs = 1_000;

export interface StateView {
  readonly state: string;
  readonly worker_id: string;
  readonly version: string;
  readonly trace?: string | undefined;
  readonly since?: string | undefined;
}

export interface StatusView {
  readonly name: string;
  readonly connector: StateView;
  readonly tasks: readonly (StateView & { readonly id: number })[];
  readonly type: string;
  /** An addition to Kafka Connect's format, which is absent without warnings. */
  readonly warnings?: readonly WarningView[];
}

interface Inspected {
  readonly type: string;
  readonly secrets: ConnectorSecrets;
}

/** Describes connectors in the formats of the REST API. Unknown names fail with status 404. */
export class Views {
  readonly #herder: Herder;
  /** An inspection may start a thread, and user interfaces ask for it every few seconds. */
  readonly #inspected = new WeakMap<Properties, Promise<Inspected>>();
  /** The warnings that were read last. */
  readonly #warnings = new WeakMap<Properties, readonly WarningView[]>();

  constructor(herder: Herder) {
    this.#herder = herder;
  }

  config(name: string, message = `Connector ${name} not found`): Properties {
    const properties = this.#herder.parts.config.connectors.get(name);
    if (properties === undefined) throw new HttpError(404, message);
    return properties;
  }

  tasks(connector: string): { id: { connector: string; task: number }; config: Properties }[] {
    this.config(connector);
    const { configs } = this.#herder.parts.config.tasksOf(connector);
    return configs.map((config, task) => ({ id: { connector, task }, config }));
  }

  /** Returns undefined if the user may see the secrets. */
  async secretsOf(properties: Properties, user: RestUser): Promise<ConnectorSecrets | undefined> {
    return user.isRestricted ? (await this.#inspect(properties)).secrets : undefined;
  }

  async shown(properties: Properties, user: RestUser): Promise<Properties> {
    return (await this.secretsOf(properties, user))?.shown ?? properties;
  }

  /** A connector may copy a secret into any setting of its tasks. */
  async shownTasks(name: string, user: RestUser): Promise<ReturnType<Views['tasks']>> {
    const tasks = this.tasks(name);
    const common = this.config(name);
    for (const task of user.isRestricted ? tasks : []) {
      const { secrets } = await this.#inspect(task.config);
      const entries = Object.entries(secrets.shown).map(([key, text]) => [
        key,
        task.config[key] === common[key] ? text : secrets.redact(text),
      ]);
      task.config = Object.fromEntries(entries);
    }
    return tasks;
  }

  async info(name: string, user: RestUser): Promise<object> {
    const config = this.config(name);
    const tasks = this.tasks(name).map(({ id }) => id);
    return { name, config: await this.shown(config, user), tasks, type: (await this.#inspect(config)).type };
  }

  async status(name: string, user: RestUser): Promise<StatusView> {
    const config = this.config(name, `No status found for connector ${name}`);
    const connector = this.state(statusKeys.connector(name));
    const tasks = this.tasks(name).map((_, id) => ({ id, ...this.state(statusKeys.task(taskId(name, id))) }));
    const { type, secrets } = await this.#inspect(config);
    const shown = <View extends StateView>(view: View): View =>
      user.isRestricted && view.trace ? { ...view, trace: secrets.redact(view.trace) } : view;
    const warnings = [...this.standstills(name), ...(await this.#warningsOf(name, config))];
    return {
      name,
      connector: shown(connector),
      tasks: tasks.map(shown),
      type,
      ...(warnings.length > 0 && { warnings }),
    };
  }

  /** The last status of a worker that has left the group is no longer true. */
  state(key: string): StateView {
    const { parts, round } = this.#herder;
    const status = parts.status.statuses.get(key);
    const worker_id = status?.worker_id ?? parts.workerId;
    if (!status || !round?.workerIds.includes(worker_id)) return { state: 'UNASSIGNED', worker_id, version };
    return {
      state: status.state,
      worker_id,
      version: status.version ?? version,
      trace: status.trace ? withWorkerUrl(status.trace, parts.url) : undefined,
      since: status.since,
    };
  }

  /** These warnings are part of the tasks' statuses, so they end with their tasks and need no offsets topic. */
  standstills(name: string): WarningView[] {
    const { parts, round } = this.#herder;
    return this.tasks(name).flatMap((_, task) => {
      const { standstill, worker_id = '' } = parts.status.statuses.get(statusKeys.task(taskId(name, task))) ?? {};
      if (!standstill || !round?.workerIds.includes(worker_id)) return [];
      const message = `task ${task} ${standstill.problem}. Check the log of ${worker_id}, and restart the task if it hangs`;
      return { id: `standstill:${task}`, message, since: standstill.since, steps: [] };
    });
  }

  async #warningsOf(name: string, config: Properties): Promise<readonly WarningView[]> {
    const { worker, runtime, url } = this.#herder.parts;
    await attempt(runtime.timers, catchUpMs, async () =>
      this.#warnings.set(config, await warningViews(worker.notes(name), name, url)),
    );
    return this.#warnings.get(config) ?? [];
  }

  #inspect(properties: Properties): Promise<Inspected> {
    const find = async (): Promise<Inspected> => {
      const { type, settings = [] } =
        (await this.#herder.parts.worker.validate(properties).catch(() => undefined)) ?? {};
      // The passwords of a converter or a transform that cannot be loaded are not declared.
      const isComplete = type !== undefined && settings.every(({ errors }) => errors.length === 0);
      const isSecret = (key: string): boolean => {
        const setting = settings.find(({ name }) => name === key)?.setting;
        return setting === undefined ? !isComplete && mayBeSecret(key) : setting.isSecret === true;
      };
      return { type: type ?? 'unknown', secrets: new ConnectorSecrets(properties, isSecret) };
    };
    const inspected = this.#inspected.get(properties) ?? find();
    this.#inspected.set(properties, inspected);
    return inspected;
  }
}
