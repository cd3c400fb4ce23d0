import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { errorDifferences } from '../../services/broker/src/requests/kafka/expected-errors.ts';
import { type Difference, sections } from '../../tests/conformance/administration/differences.ts';
import { markdownTable } from './markdown-table.ts';

const overview = 'docs/concepts/kafka-compatibility.md';

const introduction = `# Differences in responses

\`npm run generate\` writes this page from \`tests/conformance/administration/differences.ts\`.

Generated sequences of admin, group and offset requests are sent to one broker of Naru and one of Apache Kafka 4.4. Other
sequences write records and move partitions on three brokers of each, which are stopped or killed and restarted in turn. This
page lists where their error codes, fields or resulting states differ. The texts of messages and the order of results are
not compared. [Kafka compatibility](../concepts/kafka-compatibility.md) describes the differences that affect applications.`;

const errorCodes = `## Error codes that Kafka does not send

${markdownTable(
  ['API', 'Code', 'When', 'Handled by'],
  errorDifferences.map(({ api, error, when, handledBy }) => [api, error, when, handledBy]),
)}`;

function tableOf(differences: readonly Difference[]): string {
  return markdownTable(
    ['Subject', 'Naru', 'Kafka'],
    differences.map(({ subject, naru, kafka }) => [subject, naru, kafka]),
  );
}

/** Renders the intended differences from Kafka: one table of the compatibility page, and a reference page. */
export function kafkaDifferencePages(root: string): [path: string, content: string][] {
  const { 'Differences in behaviour': behaviour, ...details } = sections;
  const page = readFileSync(join(root, overview), 'utf8');
  const tables = Object.entries(details).map(([heading, differences]) => `## ${heading}\n\n${tableOf(differences)}`);
  return [
    [overview, page.replace(/(?<=<!-- .*differences\.ts.* -->\n\n)(\|.*\n)+/, () => `${tableOf(behaviour)}\n`)],
    ['docs/reference/kafka-differences.md', `${[introduction, ...tables, errorCodes].join('\n\n')}\n`],
  ];
}
