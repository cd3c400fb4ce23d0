/** The differences that the probes of `options.test.ts` observe. */
import type { Claim } from '../compare.ts';

const probe = 'admin-calls';
const refused = '{"state":"unchanged","result":"TypeError"}';
const changed = /\{"state":\{.*/;
const unchanged = /\{"state":"unchanged",.*/;
const anyOutcome = /\{"state":.*/;

export const refusedValidations: readonly Claim[] = [
  // A call may begin to refuse the option only if it has changed the cluster despite it.
  { probe, key: /naru \S+ validateOnly=true/, before: changed, after: refused },
  // In the other protocol or with further options, such a call may have failed or have had nothing to change.
  { probe, key: /(?!naru \S+ \S+$).* validateOnly=true.*/, before: anyOutcome, after: refused },
];

export const validatedRebalances: readonly Claim[] = ['start', 'moveDirectories', 'setThrottle', 'cancel'].map(
  (call) => ({
    probe,
    key: new RegExp(`\\w+ rebalancer\\.${call} .*validateOnly=true.*`),
    before: refused,
    after: unchanged,
  }),
);

export const optionsOfDeadJobs: readonly Claim[] = [
  { probe, key: /\w+ listDeadJobs .*validateOnly=.*/, before: refused, after: unchanged },
  { probe, key: /\w+ retryDeadJobs .*validateOnly=false.*/, before: unchanged, after: anyOutcome },
];

export const describedAcls: readonly Claim[] = [
  { probe, key: /\w+ createAcls .*description=.*/, before: unchanged, after: changed },
];

export const fencedBrokers: readonly Claim[] = [
  {
    probe,
    key: /\w+ describeCluster .*includeFencedBrokers=true.*/,
    rewrite: (text) => text.replace('}]', '},{"id":2,"host":"b2","port":9092,"rack":null,"isFenced":true}]'),
  },
];

const sent = 'succeeds, 1 written';

export const sendTimeouts: readonly Claim[] = [
  { probe: 'send', key: /\w+: \{ timeoutMs: 1 \}/, before: sent, after: 'TimeoutError, 1 written' },
];

export const ignoredSendTimeouts: readonly Claim[] = [
  { probe: 'send', key: /\w+: \{ timeoutMs: 0 \}/, before: 'TimeoutError, 1 written', after: sent },
  { probe: 'send', key: /\w+: \{ timeoutMs: .*/, before: 'TypeError, 0 written', after: sent },
];

export const callbackContexts: readonly Claim[] = [
  {
    probe: 'send',
    key: /\w+: the stores of two callbacks/,
    before: "[ 'first', 'first' ]",
    after: '[ undefined, undefined ]',
  },
];
