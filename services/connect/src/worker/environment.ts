import { resolve } from 'node:path';
import { defineConfig, ProblemCollector } from '@naru/config';
import type { Runtime } from '@naru/runtime';
import type { Connector } from '../api/connector.ts';
import type { BuiltIn, Properties } from '../api/plugin.ts';
import { Plugins } from '../plugins/plugins.ts';
import { References } from '../plugins/references.ts';
import { Secrets } from '../plugins/secrets.ts';
import { connectionOf, type TaskSettings, taskSettings } from './task-settings.ts';

/** What a thread needs to create its environment. */
export interface WorkerSetup {
  /** All settings of the worker as they were written, with `config.providers` and unresolved references. */
  readonly properties: Properties;
  /** The `group.id` of a distributed worker, which stores source offsets in a topic. Undefined if it is standalone. */
  readonly groupId: string | undefined;
}

/** What all tasks in a thread share. */
export interface Environment {
  /** The worker's settings with their references resolved. */
  readonly properties: Properties;
  readonly settings: TaskSettings;
  readonly connection: Properties;
  readonly groupId: string | undefined;
  readonly references: References;
  readonly secrets: Secrets;
  readonly plugins: Plugins;
  readonly runtime: Runtime;
}

/** Throws a `ConfigError` for invalid settings. */
export function createEnvironment(
  setup: WorkerSetup,
  runtime: Runtime,
  connectors?: readonly BuiltIn<Connector>[],
): Environment {
  const references = new References(setup.properties);
  const secrets = new Secrets();
  const { values: properties, problems: unresolved } = references.resolve(setup.properties, secrets);
  const own = Object.entries(properties).filter(([key]) => Object.hasOwn(taskSettings, key));
  const { values: settings, problems } = defineConfig(taskSettings).check(Object.fromEntries(own));
  const collector = new ProblemCollector();
  collector.add([...unresolved, ...problems]);
  collector.throwIfAny();
  const path = settings['plugin.path'];
  const directories = (path.length === 0 ? ['.'] : path).map((directory) => resolve(directory));
  const plugins = new Plugins(directories, connectors);
  const connection = connectionOf(properties);
  return { properties, settings, connection, groupId: setup.groupId, references, secrets, plugins, runtime };
}
