import type { VersionRange } from '@naru/kafka-protocol';
import { textOf } from '../../services/broker/src/requests/authorization/required-acls.ts';
import type { KafkaDependencies } from '../../services/broker/src/requests/kafka/kafka-dependencies.ts';
import { kafkaRegistry } from '../../services/broker/src/requests/kafka/registry.ts';
import { markdownTable } from './markdown-table.ts';

const introduction = `# Kafka APIs

The requests of Kafka's protocol that brokers serve, with their versions. ApiVersions returns the same list.
\`npm run generate\` writes this page from \`services/broker/src/requests/kafka/registry.ts\`.

- **Flexible from:** first version with compact lengths and tagged fields (KIP-482).
- **At once:** requests of this API that a broker serves at the same time on one connection. The others wait for their
  turn. Responses always have the order of the requests.
- **Needs:** the rights that [ACLs](access-control.md) must give to the client, if the broker decides by ACLs. Our own
  protocol has the same requests with the same needs.
- Requests about delegation tokens are answered, so that administration tools work, but there are
  [none](kafka-compatibility.md#what-is-missing).`;

/** The registry of Kafka's APIs as a page. */
export function kafkaApisPage(): string {
  // The handlers are only listed, never called.
  const registry = kafkaRegistry({} as KafkaDependencies);
  const rows = Array.from(registry.values(), ({ api, versions, needs, overlappingMax }) => [
    String(api.key),
    api.name,
    rangeOf(versions),
    api.flexible.min <= versions.max ? String(api.flexible.min) : 'never',
    atOnce(overlappingMax),
    textOf(needs),
  ]);
  const head = ['key', 'API', 'versions', 'flexible from', 'at once', 'needs'];
  return `${introduction}\n\n${markdownTable(head, rows)}\n`;
}

function rangeOf({ min, max }: VersionRange): string {
  return min === max ? String(min) : `${min}–${max}`;
}

function atOnce(overlappingMax: number): string {
  return Number.isFinite(overlappingMax) ? String(Math.max(overlappingMax, 1)) : 'any number';
}
