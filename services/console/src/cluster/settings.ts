import type { Admin, ConfigResource } from '@naru/client';
import type { Setting } from '../api-types.ts';
import type { BrokerView } from '../broker-view.ts';

/** Returns the settings of a topic or broker, with the values that they would have without their overrides. */
export async function settingsOf(
  view: BrokerView,
  admin: Admin,
  resource: ConfigResource,
): Promise<readonly Setting[]> {
  const [described] = await admin.describeConfigs([resource]).orThrow();
  return (described?.entries ?? []).map(({ name, value, source, isDefault, synonyms, documentation }) => ({
    name,
    value: value ?? null,
    isDefault,
    source,
    // A synonym in hours or minutes cannot stand for a value in milliseconds.
    inherited:
      synonyms.slice(1).find((one) => one.name === name || !/(hours|minutes)$/.test(one.name))?.value ??
      view.defaultOf(name) ??
      null,
    documentation,
  }));
}
