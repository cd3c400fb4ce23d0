import type { Mutant } from './mutant.ts';

const runtime = 'packages/runtime/src/';
const client = 'services/client/src/';

const tests = {
  anchors: `${runtime}certificates/trust.system.test.ts`,
  changes: 'packages/http/src/change-guard.test.ts',
  positions: 'tests/simulation/sdk/positions.test.ts',
  refusals: 'tests/simulation/sdk/refused-records.test.ts',
  idempotence: `${client}producer/idempotence.test.ts`,
};

/** Wrong rules about the peers that a node trusts, and about the records that the SDK may skip or repeat. */
export const trustMutants: readonly Mutant[] = [
  {
    name: 'trust-the-cas-of-the-keystore',
    file: `${runtime}node/tls/tls-context.ts`,
    line: 'ca: authorities,',
    wrong: "ca: (authorities ?? '') + (certificate ?? '') || undefined,",
    guard: 'only the truststore has trust anchors',
    test: tests.anchors,
  },
  {
    name: 'accept-only-clients-of-a-root-ca',
    file: `${runtime}node/tls/tls-acceptor.ts`,
    line: 'if (settings.authorities !== undefined) allowPartialTrustChain(server);',
    wrong: '',
    guard: 'every certificate of a truststore is a trust anchor',
    test: tests.anchors,
  },
  {
    name: 'change-a-secured-node-without-its-token',
    file: 'packages/http/src/http-server.ts',
    line: 'if (isChange && !route.isPublic) this.#guard.authenticate(asked);',
    wrong: '',
    guard: 'changes over HTTP need authentication',
    test: tests.changes,
  },
  {
    name: 'keep-the-position-in-a-recreated-topic',
    file: `${client}consumer/recreated-topics.ts`,
    line: "if (formerId === '') return;",
    wrong: 'return;',
    guard: 'row 18: C7',
    test: tests.positions,
  },
  {
    name: 'commit-an-offset-of-a-deleted-topic',
    file: `${client}consumer/groups/offset-commits.ts`,
    line: 'context.check();',
    wrong: '',
    guard: 'row 18: C7',
    test: tests.positions,
  },
  {
    name: 'accept-an-offset-with-another-topic-id',
    file: 'services/broker/src/groups/coordinator/group-offsets.ts',
    line: "if (asked.topicId && asked.topicId !== topic.id) return 'UNKNOWN_TOPIC_ID';",
    wrong: '',
    guard: 'row 18: C7',
    test: tests.positions,
  },
  {
    name: 'start-before-the-offsets-of-an-open-transaction',
    file: `${client}consumer/groups/offset-commits.ts`,
    line: 'requireStable: true,',
    wrong: "requireStable: this.#config['isolation.level'] === 'read_committed',",
    guard: 'row 49 (KIP-447)',
    test: tests.positions,
  },
  {
    name: 'fail-a-batch-with-its-invalid-record',
    file: `${client}producer/response-handler.ts`,
    line: 'if (isTooLarge || error instanceof InvalidRecordError) {',
    wrong: 'if (isTooLarge) {',
    guard: 'only the refused record fails',
    test: tests.refusals,
  },
  {
    name: 'leave-a-gap-for-an-invalid-record',
    file: `${client}producer/response-handler.ts`,
    line: 'this.#abandon(queue, batch, batches);',
    wrong: '',
    guard: 'C4, C5',
    test: tests.refusals,
  },
  {
    name: 'divide-a-batch-that-may-be-in-the-log',
    file: `${client}producer/refusals.ts`,
    line: 'return !batch.mayBeAppended || batch.numbering === undefined;',
    wrong: 'return true;',
    guard: 'C4',
    test: tests.idempotence,
  },
];
