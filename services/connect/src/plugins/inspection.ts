// The questions about a configuration whose answers need the code of its plugins.

import type { TopicPartition } from '@naru/client';
import { ConfigError, formatValue, type Setting } from '@naru/config';
import type { Properties } from '../api/plugin.ts';
import type { Environment } from '../worker/environment.ts';
import type { CheckedSetting, ConnectorKind, Validation } from '../worker/worker.ts';
import { resultOf } from './call-results.ts';
import type { ClientSettings } from './clients.ts';
import { Form } from './form.ts';
import { type Plan, readPlan } from './plan.ts';
import { hasReference } from './references.ts';
import { Secrets } from './secrets.ts';

/** Marks a task whose own settings derive from resolved values. They are not stored, but computed at its start. */
const deferredKey = 'task.settings.deferred';

/** What the worker needs to know about a connector that is not running. */
export interface Description extends ConnectorKind {
  readonly name: string;
  readonly clients: ClientSettings;
  readonly leftBehind: string | undefined;
}

/** Arguments and results can be copied between threads. */
export const inspections = {
  async validate(config: Properties, environment: Environment): Promise<Validation> {
    const { form, plan } = await readPlan(config, environment);
    return { type: plan?.type, settings: form.settings() };
  },

  async settingsOf(config: Properties, environment: Environment): Promise<readonly CheckedSetting[] | undefined> {
    const { form, plan } = await readPlan(config, environment);
    if (plan !== undefined) return withoutErrors(form);
    for (const kind of ['converter', 'transform', 'predicate'] as const) {
      const plugin = await environment.plugins.load(kind, config['connector.class'] ?? '').catch(() => undefined);
      if (plugin === undefined) continue;
      const own = new Form({}, environment.references, new Secrets());
      own.read('Common', '', { config: plugin.config });
      return withoutErrors(own);
    }
    return undefined;
  },

  async taskConfigs(config: Properties, environment: Environment): Promise<readonly Properties[]> {
    const { plan, secrets } = await validPlan(config, environment);
    const hasSecrets = Object.values(config).some(hasReference);
    return (await divide(plan, secrets)).map((overrides) => {
      const changed = Object.entries(overrides).filter(([key, text]) => text !== plan.properties[key]);
      const isDeferred = changed.some(
        ([key, text]) =>
          hasReference(config[key]) || hasReference(text) || (hasSecrets && secrets.redact(text) !== text),
      );
      return { ...config, ...(isDeferred ? { [deferredKey]: 'true' } : Object.fromEntries(changed)) };
    });
  },

  /** Also accepts an invalid configuration, so that the offsets of a broken connector can be read and changed. */
  async describe(config: Properties, environment: Environment): Promise<Description> {
    const { form, plan } = await readPlan(config, environment);
    if (plan === undefined) form.throwIfInvalid();
    const { type, common, clients, connector, config: own } = plan as Plan;
    const isValid = Object.keys(connector.config).every((key) => !form.isInvalid(key));
    const text = isValid ? connector.leftBehind?.(own) : undefined;
    const subscription = plan?.type === 'sink' ? plan.subscription : [];
    const repairsTables = connector.type === 'source' && connector.repairsTables === true;
    return {
      type,
      name: common.name,
      clients,
      subscription,
      repairsTables,
      leftBehind: text && form.secrets.redact(text),
    };
  },

  async forgetOffsets(
    config: Properties,
    environment: Environment,
    partitions: readonly TopicPartition[],
  ): Promise<void> {
    const { form, plan } = await readPlan(config, environment);
    if (plan?.type !== 'sink' || plan.connector.forgetOffsets === undefined || partitions.length === 0) return;
    form.throwIfInvalid();
    try {
      await resultOf(
        plan.connector.forgetOffsets(plan.config, plan.common.name, partitions, plan.properties),
        'forgetOffsets',
      );
    } catch (error) {
      throw form.secrets.error(error);
    }
  },
};

export type Inspections = typeof inspections;

/** The name of an inspection with its arguments. Only `forgetOffsets` uses the partitions. */
export interface Inquiry<Question extends keyof Inspections = keyof Inspections> {
  readonly question: Question;
  readonly config: Properties;
  readonly partitions: readonly TopicPartition[];
}

/** Returns the plan of a task. Throws a `ConfigError` if its configuration is invalid. */
export async function taskPlan(
  { [deferredKey]: deferred, ...config }: Properties,
  task: number,
  environment: Environment,
): Promise<{ plan: Plan; secrets: Secrets }> {
  const { plan, secrets } = await validPlan(config, environment);
  if (deferred === undefined) return { plan, secrets };
  const overrides = (await divide(plan, secrets))[task];
  if (overrides === undefined) throw new ConfigError('', 'the number of tasks has changed: restart the connector');
  const form = new Form({}, environment.references, secrets);
  const own = form.read('', '', plan.connector, { ...plan.properties, ...overrides });
  form.throwIfInvalid();
  return { plan: { ...plan, ...own }, secrets };
}

async function validPlan(config: Properties, environment: Environment): Promise<{ plan: Plan; secrets: Secrets }> {
  const { form, plan } = await readPlan(config, environment);
  form.throwIfInvalid();
  return { plan: plan as Plan, secrets: form.secrets };
}

/** Returns the settings that differ for each task, as text. */
async function divide({ connector, config, common }: Plan, secrets: Secrets): Promise<Properties[]> {
  const max = common['tasks.max'];
  if (connector.tasks === undefined) return Array.from({ length: connector.type === 'sink' ? max : 1 }, () => ({}));
  try {
    const tasks = await connector.tasks(config, max);
    if (tasks.length > max)
      throw new RangeError(`the connector has created ${tasks.length} tasks; tasks.max is ${max}`);
    return tasks.map((overrides) =>
      Object.fromEntries(
        Object.entries(overrides).map(([key, value]) => [key, formatValue(connector.config[key] as Setting, value)]),
      ),
    );
  } catch (error) {
    throw secrets.error(error);
  }
}

function withoutErrors(form: Form): CheckedSetting[] {
  return form.settings().map((setting) => ({ ...setting, errors: [] }));
}
