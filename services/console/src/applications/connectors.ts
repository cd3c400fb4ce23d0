import { createHmac } from 'node:crypto';
import { ConnectorSecrets, HttpError, looksSecret, mayBeSecret } from '@naru/http';
import {
  type Connector,
  type ConnectorDetail,
  type ConnectorDraft,
  type ConnectorField,
  type ConnectorPlugin,
  type ConnectorSettings,
  type ConnectorState,
  type ConnectorWarning,
  connectorActions,
} from '../api/applications.ts';
import type { ApiRequest } from '../api-route.ts';
import { Fields } from '../fields.ts';
import { type ConnectClient, segment } from './connect-client.ts';

interface WireState {
  readonly state: string;
  readonly worker_id: string;
  readonly trace?: string;
}

interface WireStatus {
  readonly name: string;
  readonly type: string;
  readonly connector: WireState;
  readonly tasks: readonly (WireState & { readonly id: number })[];
  readonly warnings?: readonly ConnectorWarning[];
}

interface WireField {
  readonly definition: {
    readonly name: string;
    readonly type: string;
    readonly required: boolean;
    readonly default_value: string | null;
    readonly documentation: string | null;
    readonly group: string | null;
  } | null;
  readonly value: { readonly name: string; readonly recommended_values?: string[]; readonly errors: string[] } | null;
}

/** A connector with what the picture of the data flow needs to know about it. */
export interface PlacedConnector extends Connector {
  readonly topics: readonly string[];
  readonly group: string;
}

const errorLengthMax = 16_384;
const cachedMax = 1_000;

/** Shows and changes connectors. The table of routes authorizes the user. */
export class Connectors {
  readonly #connect: ConnectClient;
  /** A plain digest of the settings would let a reader guess their secrets. */
  readonly #revisionKey: Uint8Array;
  /** The names of the passwords, by revision. Validation is too expensive for every refresh of a page. */
  readonly #passwords = new Map<string, ReadonlySet<string>>();

  constructor(connect: ConnectClient, revisionKey: Uint8Array) {
    this.#connect = connect;
    this.#revisionKey = revisionKey;
  }

  async list(): Promise<Connector[] | null> {
    if (!this.#connect.isConfigured) return null;
    const connectors: Connector[] = [];
    for (const { status, info } of await this.#all()) {
      const hasErrors = [status.connector, ...status.tasks].some(({ trace }) => trace);
      const secrets = hasErrors || status.warnings ? await this.#secretsOf(info.config) : undefined;
      connectors.push(connectorOf(status, info.config, (trace) => secrets!.redact(trace).split('\n')[0]!));
    }
    return connectors;
  }

  async placed(request: ApiRequest): Promise<PlacedConnector[]> {
    const connectors: PlacedConnector[] = [];
    for (const { status, info } of this.#connect.isConfigured ? await this.#all() : []) {
      connectors.push({
        ...connectorOf(status, info.config, () => ''),
        topics: await this.#topicsOf(request, status.name, info.config),
        group: info.config['consumer.override.group.id'] ?? `connect-${status.name}`,
      });
    }
    return connectors;
  }

  async detail(request: ApiRequest): Promise<ConnectorDetail> {
    const name = request.query.needed('name');
    const settings = await this.#settingsOf(name);
    const [status, secrets, topics] = await Promise.all([
      this.#connect.call<WireStatus>('GET', `/connectors/${segment(name)}/status`),
      this.#secretsOf(settings),
      this.#topicsOf(request, name, settings),
    ]);
    const connector = connectorOf(status, settings, (trace) => secrets.redact(trace));
    return { ...connector, settings: secrets.shown, revision: this.#revisionOf(settings), topics };
  }

  plugins(): Promise<ConnectorPlugin[]> {
    return this.#connect.call('GET', '/connector-plugins');
  }

  async form({ body }: ApiRequest): Promise<ConnectorField[]> {
    const settings = await this.#complete(draftIn(body));
    const fields = await this.#validate(settings);
    const secrets = new ConnectorSecrets(settings, (name) => fields.some((one) => one.isSecret && one.name === name));
    return fields.map((field) => ({ ...field, errors: field.errors.map((error) => secrets.redact(error)) }));
  }

  async save({ body, audit }: ApiRequest): Promise<{ readonly name: string }> {
    const draft = draftIn(body);
    const { name = '' } = draft.settings;
    const isNew = draft.revision === undefined;
    audit({ connector: name, change: isNew ? 'create' : 'edit', plugin: draft.settings['connector.class'] });
    const path = `/connectors/${segment(name)}/config`;
    const config = await this.#complete(draft);
    try {
      await (isNew
        ? this.#connect.call('POST', '/connectors', { name, config })
        : this.#connect.call('PUT', path, config));
      return { name };
    } catch (error) {
      const { status, message } = error as HttpError;
      throw new HttpError(status, (await this.#secretsOf(config)).redact(message));
    }
  }

  async act({ query, audit }: ApiRequest): Promise<{ readonly name: string }> {
    const name = query.needed('name');
    if (query.text('action') === '') throw new HttpError(400, 'the parameter action is missing');
    const action = query.oneOf('action', connectorActions);
    const task = query.count('task', { default: -1, max: 1_000_000 });
    const path = `/connectors/${segment(name)}`;
    audit({ connector: name, change: action, ...(task >= 0 && { task }) });
    if (task >= 0 && action !== 'restart') throw new HttpError(400, 'a single task can only be restarted');
    if (action === 'delete') {
      if (query.text('confirmation') !== name)
        throw new HttpError(400, 'the confirmation must be the name of the connector');
      await this.#connect.call('DELETE', path);
    } else if (action === 'restart') {
      await this.#connect.call(
        'POST',
        task < 0 ? `${path}/restart?includeTasks=true` : `${path}/tasks/${task}/restart`,
      );
    } else await this.#connect.call('PUT', `${path}/${action}`);
    return { name };
  }

  /** Copies tables again. Connect validates their names. */
  async repair({ query, body, audit }: ApiRequest): Promise<{ readonly name: string }> {
    const name = query.needed('name');
    const tables = new Fields(body).only('tables').list('tables');
    audit({ connector: name, change: 'repair', tables });
    await this.#connect.call('POST', `/connectors/${segment(name)}/repair`, { tables });
    return { name };
  }

  async dismiss({ query, audit }: ApiRequest): Promise<{ readonly name: string }> {
    const [name, warning] = [query.needed('name'), query.needed('id')];
    audit({ connector: name, change: 'dismiss', warning });
    await this.#connect.call('DELETE', `/connectors/${segment(name)}/warnings/${segment(warning)}`);
    return { name };
  }

  async #all(): Promise<{ status: WireStatus; info: { config: ConnectorSettings } }[]> {
    const all = await this.#connect.call<object>('GET', '/connectors?expand=status&expand=info');
    return Object.values(all).filter((one) => one?.status && one.info);
  }

  #settingsOf(name: string): Promise<ConnectorSettings> {
    return this.#connect.call('GET', `/connectors/${segment(name)}/config`);
  }

  async #complete({ settings, revision }: ConnectorDraft): Promise<ConnectorSettings> {
    if (revision === undefined) return new ConnectorSecrets({}, () => false).restore(settings);
    const stored = await this.#settingsOf(settings.name ?? '');
    if (this.#revisionOf(stored) === revision) return (await this.#secretsOf(stored)).restore(settings);
    throw new HttpError(409, 'the connector may have changed since the form was opened: reload the page');
  }

  async #validate(settings: ConnectorSettings): Promise<ConnectorField[]> {
    const path = `/connector-plugins/${segment(settings['connector.class'] ?? '')}/config/validate`;
    return (await this.#connect.call<{ configs: WireField[] }>('PUT', path, settings)).configs.map(fieldOf);
  }

  async #secretsOf(settings: ConnectorSettings): Promise<ConnectorSecrets> {
    const revision = this.#revisionOf(settings);
    let passwords = this.#passwords.get(revision);
    if (passwords === undefined) {
      const fields = await this.#validate(settings).catch(() => undefined);
      if (fields?.find(({ name }) => name === 'connector.class')?.errors.length !== 0) {
        return new ConnectorSecrets(settings, mayBeSecret);
      }
      passwords = new Set(fields.filter(({ isSecret }) => isSecret).map(({ name }) => name));
      if (this.#passwords.size === cachedMax) this.#passwords.clear();
      this.#passwords.set(revision, passwords);
    }
    return new ConnectorSecrets(settings, (name) => passwords.has(name));
  }

  /** Connect tracks a topic only after its first record, and tracking can be disabled. */
  async #topicsOf({ view }: ApiRequest, name: string, settings: ConnectorSettings): Promise<string[]> {
    type Tracked = Record<string, { topics: string[] }>;
    const tracked = await this.#connect
      .call<Tracked>('GET', `/connectors/${segment(name)}/topics`)
      .catch(() => undefined);
    const named = (settings.topics ?? settings.topic ?? '').split(',').map((topic) => topic.trim());
    return [...new Set([...named, ...(tracked?.[name]?.topics ?? [])])].filter((topic) =>
      view.cluster.topics.has(topic),
    );
  }

  #revisionOf(settings: ConnectorSettings): string {
    return createHmac('sha256', this.#revisionKey)
      .update(JSON.stringify(Object.entries(settings).sort()))
      .digest('hex');
  }
}

function connectorOf(status: WireStatus, settings: ConnectorSettings, show: (trace: string) => string): Connector {
  const stateOf = ({ state, worker_id, trace }: WireState): ConnectorState => ({
    state,
    worker: worker_id,
    error: trace ? show(trace).slice(0, errorLengthMax) : null,
  });
  return {
    name: status.name,
    type: status.type,
    plugin: settings['connector.class'] ?? '',
    ...stateOf(status.connector),
    ...summaryOf(status),
    tasks: status.tasks.map((task) => ({ id: task.id, ...stateOf(task) })),
    warnings: (status.warnings ?? []).map(({ id, message, steps, repair }) => ({
      id,
      message: show(message),
      steps: steps.map(({ kind, text }) => ({ kind, text: show(text) })),
      ...(repair && { repair }),
    })),
  };
}

/** Connect reports a connector as running even if all of its tasks have failed. */
function summaryOf({ connector, tasks, warnings = [] }: WireStatus): Pick<Connector, 'summary' | 'condition'> {
  const all = [connector, ...tasks];
  if (all.some(({ state }) => state === 'FAILED')) return { summary: 'Failed', condition: 'error' };
  if (all.some(({ state, trace }) => state === 'RESTARTING' && trace))
    return { summary: 'Failing', condition: 'error' };
  if (connector.state === 'PAUSED') return { summary: 'Paused', condition: 'idle' };
  if (connector.state === 'STOPPED') return { summary: 'Stopped', condition: 'idle' };
  if (all.some(({ trace }) => trace)) return { summary: 'Retrying', condition: 'warning' };
  const other = all.find(({ state }) => state !== 'RUNNING')?.state;
  if (other !== undefined) return { summary: other.charAt(0) + other.slice(1).toLowerCase(), condition: 'warning' };
  if (warnings.length > 0) return { summary: 'Warning', condition: 'warning' };
  return tasks.length === 0 ? { summary: 'No tasks', condition: 'warning' } : { summary: 'Running', condition: 'good' };
}

function fieldOf({ definition, value }: WireField): ConnectorField {
  const name = definition?.name ?? value?.name ?? '';
  return {
    name,
    group: definition?.group ?? 'Other',
    doc: definition?.documentation ?? '',
    isRequired: definition?.required === true && definition.default_value === null,
    isSecret: definition?.type === 'PASSWORD' || looksSecret(name),
    defaultValue: definition?.default_value ?? null,
    choices: definition?.type === 'BOOLEAN' ? ['true', 'false'] : (value?.recommended_values ?? []),
    errors: value?.errors ?? [],
  };
}

function draftIn(body: unknown): ConnectorDraft {
  const { settings, revision } = Object(body);
  const isValid = settings?.['connector.class'] && Object.values(settings).every((value) => typeof value === 'string');
  if (isValid && (revision === undefined || typeof revision === 'string')) return { settings, revision };
  throw new HttpError(400, 'settings must be an object of strings that includes connector.class');
}
