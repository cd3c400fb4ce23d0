import { readFileSync } from 'node:fs';

/** Renders the recorded broker settings of Apache Kafka as a module, from which brokers describe them. */
export function kafkaSettingsModule(): string {
  const table = readFileSync(new URL('../../tests/settings/kafka-settings.tsv', import.meta.url), 'utf8');
  const rows = Array.from(table.matchAll(/^4\.4\.0\tbroker\t(.*?)\t(.*?)\t(.*?)\t/gm), ([, name, type, text]) => {
    const setting = {
      type,
      ...(text !== '-' && { defaultText: text }),
      ...(type === 'password' && { isSecret: true }),
    };
    return `  "${name}": ${JSON.stringify(setting)},`;
  });
  return `// Written by \`npm run generate\` from tests/settings/kafka-settings.tsv.
interface KafkaSetting {
  readonly type: string;
  readonly defaultText?: string;
  readonly isSecret?: boolean;
}

export const kafkaSettings: Readonly<Record<string, KafkaSetting>> = {
${rows.join('\n')}
};
`;
}
