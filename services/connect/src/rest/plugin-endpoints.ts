import { formatValue, type Setting } from '@naru/config';
import { HttpError, type HttpResponse, jsonResponse } from '@naru/http';
import { version } from '@naru/observability/version';
import type { CheckedSetting } from '../worker/worker.ts';
import { propertiesIn } from './bodies.ts';
import type { Call, Endpoint } from './dispatch.ts';

export const pluginEndpoints: readonly Endpoint[] = [
  { method: 'GET', path: '/connector-plugins', handle: list },
  // The name may be that of any module, which the worker then runs.
  { method: 'GET', path: '/connector-plugins/:name/config', needs: 'alter', handle: describe },
  { method: 'PUT', path: '/connector-plugins/:name/config/validate', hasBody: true, handle: validate },
];

async function list({ herder, query }: Call): Promise<HttpResponse> {
  const all = query.get('connectorsOnly')?.toLowerCase() === 'false';
  const plugins = (await herder.parts.worker.plugins()).filter(({ type }) => all || /^(source|sink)$/.test(type));
  return jsonResponse(plugins.map((plugin) => ({ ...plugin, version })));
}

async function describe({ herder, name }: Call): Promise<HttpResponse> {
  const settings = await herder.parts.worker.settingsOf(name);
  if (settings === undefined)
    throw new HttpError(400, `Invalid plugin class ${name}. GET /connector-plugins lists the plugins.`);
  return jsonResponse(settings.map(definitionOf));
}

async function validate({ herder, name, body }: Call): Promise<HttpResponse> {
  const properties = propertiesIn(body, { 'connector.class': name });
  const included = properties['connector.class'] ?? '';
  const [a, b] = [included, name].map((text) => text.replace(/Connector$/, '')) as [string, string];
  if (!a.endsWith(b) && !b.endsWith(a)) {
    throw new HttpError(400, `Included connector type ${included} does not match request type ${name}`);
  }
  const { settings } = await herder.parts.worker.validate(properties);
  return jsonResponse({
    name: included,
    error_count: settings.reduce((count, { errors }) => count + errors.length, 0),
    groups: [...new Set(settings.map(({ group }) => group))],
    configs: settings.map((checked, i) => ({
      definition: definitionOf(checked, i, settings),
      value: resultOf(checked),
    })),
  });
}

function definitionOf({ name, setting, group }: CheckedSetting, index: number, all: readonly CheckedSetting[]): object {
  const order = all.slice(0, index + 1).filter((other) => other.group === group).length;
  return {
    name,
    type: setting?.isSecret ? 'PASSWORD' : (setting?.type ?? 'string').toUpperCase(),
    required: setting?.required === true,
    default_value: setting?.default === undefined ? null : formatValue(setting as Setting, setting.default),
    importance: setting?.required ? 'HIGH' : 'MEDIUM',
    documentation: setting?.doc ?? '',
    group,
    width: 'MEDIUM',
    display_name: name,
    dependents: [],
    // The name of this field depends on the version of Kafka Connect.
    order,
    order_in_group: order,
  };
}

function resultOf({ name, setting, value, errors }: CheckedSetting): object {
  const choices = setting !== undefined && 'oneOf' in setting ? setting.oneOf : [];
  return { name, value, recommended_values: choices, errors, visible: true };
}
