import { HttpError } from '@naru/http';
import { version } from '@naru/observability/version';
import type { Properties } from '../api/plugin.ts';
import type { Herder } from '../herder/herder.ts';
import { statusKeys, taskId } from '../storage/status-state.ts';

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
}

/** Describes connectors in the formats of the REST API. Unknown names fail with status 404. */
export class Views {
  readonly #herder: Herder;
  /** Finding the type may start a thread, and user interfaces ask for it every few seconds. */
  readonly #types = new WeakMap<Properties, Promise<string>>();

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

  async info(name: string): Promise<object> {
    const config = this.config(name);
    return { name, config, tasks: this.tasks(name).map(({ id }) => id), type: await this.#typeOf(config) };
  }

  async status(name: string): Promise<StatusView> {
    const config = this.config(name, `No status found for connector ${name}`);
    const tasks = this.tasks(name).map((_, id) => ({ id, ...this.state(statusKeys.task(taskId(name, id))) }));
    return { name, connector: this.state(statusKeys.connector(name)), tasks, type: await this.#typeOf(config) };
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
      trace: status.trace ?? undefined,
      since: status.since,
    };
  }

  #typeOf(properties: Properties): Promise<string> {
    const find = async (): Promise<string> => {
      const validation = await this.#herder.parts.worker.validate(properties).catch(() => undefined);
      return validation?.type ?? 'unknown';
    };
    const type = this.#types.get(properties) ?? find();
    this.#types.set(properties, type);
    return type;
  }
}
