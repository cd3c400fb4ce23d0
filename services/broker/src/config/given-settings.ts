import type { ConfigDefinition, ConfigInput, Settings } from '@naru/config';
import { kafkaSettings } from './generated/kafka-settings.ts';
import { textOf } from './kafka-forms.ts';

/** The known settings that the input specifies, with their text. The text of a secret is empty. */
export function givenSettings(definition: ConfigDefinition<Settings>, input: ConfigInput): ReadonlyMap<string, string> {
  const known = Object.entries({ ...kafkaSettings, ...definition.settings });
  const given = known.filter(([name]) => definition.isGiven(name, input));
  return new Map(given.map(([name, { isSecret }]) => [name, isSecret ? '' : textOf(input, name)]));
}
