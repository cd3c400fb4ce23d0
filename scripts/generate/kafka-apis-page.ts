import type { VersionRange } from '@naru/kafka-protocol';
import { textOf } from '../../services/broker/src/requests/authorization/required-acls.ts';
import type { KafkaDependencies } from '../../services/broker/src/requests/kafka/kafka-dependencies.ts';
import { kafkaRegistry } from '../../services/broker/src/requests/kafka/registry.ts';
import { markdownTable } from './markdown-table.ts';

const introduction = `# Kafka APIs

This page lists the APIs of the Kafka protocol that brokers serve, with their versions. ApiVersions returns the same list.
\`npm run generate\` writes this page from \`services/broker/src/requests/kafka/registry.ts\`.

- **Flexible from:** the first version with compact lengths and tagged fields (KIP-482).
- **Concurrency:** the number of requests of this API that a broker processes concurrently on one connection. Further
  requests wait. Responses are always sent in the order of the requests.
- **Permissions:** the permissions that [ACLs](../security/authorization.md) must grant to the client if authorization is
  enabled. The equivalent gRPC requests require the same permissions.
- Brokers respond to requests about delegation tokens so that administration tools work, but delegation tokens are
  [not supported](../concepts/kafka-compatibility.md#what-is-missing).`;

/** Renders the registry of Kafka APIs as a page. */
export function kafkaApisPage(): string {
  // The handlers are only listed, never called.
  const registry = kafkaRegistry({} as KafkaDependencies);
  const rows = Array.from(registry.values(), ({ api, versions, needs, overlappingMax }) => [
    String(api.key),
    api.name,
    rangeOf(versions),
    api.flexible.min <= versions.max ? String(api.flexible.min) : 'never',
    concurrencyOf(overlappingMax),
    textOf(needs),
  ]);
  const head = ['key', 'API', 'versions', 'flexible from', 'concurrency', 'permissions'];
  return `${introduction}\n\n${markdownTable(head, rows)}\n`;
}

function rangeOf({ min, max }: VersionRange): string {
  return min === max ? String(min) : `${min}–${max}`;
}

function concurrencyOf(overlappingMax: number): string {
  return Number.isFinite(overlappingMax) ? String(Math.max(overlappingMax, 1)) : 'unlimited';
}
