import { readFileSync } from 'node:fs';

const types: Readonly<Record<string, string>> = { class: 'string', password: 'string', short: 'int' };

/** Renders the recorded broker settings of Apache Kafka as a module, from which brokers describe them. */
export function kafkaSettingsModule(): string {
  const table = readFileSync(new URL('../../tests/settings/kafka-settings.tsv', import.meta.url), 'utf8');
  const rows = Array.from(table.matchAll(/^4\.4\.0\tbroker\t(.*?)\t(.*?)\t(.*?)\t/gm), ([, name, type = '', text]) => {
    const setting = {
      type: types[type] ?? type,
      ...(text !== '-' && { defaultText: text }),
      ...(type === 'password' && { isSecret: true }),
    };
    return `  "${name}": ${JSON.stringify(setting)},`;
  });
  return `// Written by \`npm run generate\` from tests/settings/kafka-settings.tsv.
import type { Setting } from '@naru/config';

type KafkaSetting = Pick<Setting, 'type' | 'isSecret'> & { readonly defaultText?: string };

export const kafkaSettings: Readonly<Record<string, KafkaSetting>> = {
${rows.join('\n')}
};
`;
}
