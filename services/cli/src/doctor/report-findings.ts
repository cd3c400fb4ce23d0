import { conditionCatalog } from '@naru/observability';
import { groupBy } from '@naru/runtime';
import { expiryFinding } from './certificates.ts';
import type { Finding } from './finding.ts';
import { type NodeReport, roundTripMsMax } from './node-report.ts';

const skewMsMax = 1_000;

/** A later report of a node replaces an earlier one. `connection` has the flags with which a command connects. */
export function reportFindings(all: readonly NodeReport[], connection: string): Finding[] {
  const reports = [...new Map(all.map((report) => [report.node, report])).values()];
  const conditions = reports.flatMap(({ node, conditions }) => conditions.map((each) => ({ ...each, node })));
  const alike = [...groupBy(conditions, ({ name, text }) => `${name} ${text}`).values()];
  const findings = alike.flatMap((same): Finding[] => {
    const { name, severity, text } = same[0] as (typeof same)[number];
    const nodes = same.map(({ node }) => node).sort();
    // The same text as in the check of a node's files, so that a certificate is reported once.
    const state = (['expiring', 'expired'] as const).find((one) => name === `certificate-${one}`);
    if (state !== undefined) {
      const expiries = nodes.flatMap((node) => expiryFinding(node, { state, text: text.replace(/: [^:]*$/, '') }));
      return expiries.map((finding) => ({ ...finding, condition: name }));
    }
    const entry = conditionCatalog.get(name);
    const isError = severity === 'error' || entry?.failsClients;
    return [
      {
        severity: entry?.isRequested ? 'note' : isError ? 'error' : 'warning',
        what: `${nodes.join(', ')} ${nodes.length === 1 ? 'reports' : 'report'}: ${text || name}`,
        why: plain(entry?.why ?? 'The node is degraded.'),
        remedy: plain(entry?.remedy ?? `See ${name} in the condition reference of the node's release.`),
        condition: name,
        command: entry?.command && `${entry.command} ${connection}`,
      },
    ];
  });
  return [...findings, ...reports.flatMap(clock), ...reports.flatMap(latency)];
}

function plain(sentence: string): string {
  return sentence.replaceAll('`', '').replace(/^./, (first) => first.toLowerCase());
}

function clock({ node, skewMs = 0 }: NodeReport): readonly Finding[] {
  if (Math.abs(skewMs) < skewMsMax) return [];
  return [
    {
      severity: 'warning',
      what: `the clock of ${node} is at least ${(Math.abs(skewMs) / 1_000).toFixed(1)} s ${skewMs > 0 ? 'ahead of' : 'behind'} the clock of this machine`,
      why: 'timestamps of records, retention by time and the order of merged logs depend on clocks.',
      remedy: 'run chrony or systemd-timesyncd on every host. timedatectl shows whether the clock is synchronized.',
    },
  ];
}

/** A note, because this machine may be farther away than the clients are. */
function latency({ node, roundTripMs = 0 }: NodeReport): readonly Finding[] {
  if (roundTripMs <= roundTripMsMax) return [];
  return [
    {
      severity: 'note',
      what: `${node} takes ${roundTripMs} ms to respond to this machine`,
      why: 'requests and replication wait as long if they take the same path.',
      remedy: 'unless this machine is far away, repair the network or reduce the load of the node.',
    },
  ];
}
