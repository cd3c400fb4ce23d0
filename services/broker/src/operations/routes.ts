import { type HttpResponse, jsonResponse, type RestartScope, type Route, restartScopeOf, withheld } from '@naru/http';
import type { Condition } from '@naru/observability';
import type { ClusterMembership } from '../metadata/membership.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { noLeader } from '../metadata/partition-state.ts';
import type { MaintenanceMode } from './maintenance.ts';
import { linesOf } from './partition-notes.ts';
import { checkRestart, type RestartVerdict, type RestartView } from './restart-check.ts';

/** The inputs to `/v1/can-restart`. Some parts may not exist yet while the broker starts. */
export interface RestartedBroker {
  readonly brokerId: number;
  readonly cluster: () => { readonly publisher?: MetadataPublisher; readonly membership?: ClusterMembership };
  readonly minIsrOf: RestartView['minIsrOf'];
  readonly conditions: () => readonly Condition[];
  /** Recalls the slow brokers that were set aside, without which the answer would stay no. */
  readonly announceRestart: () => void;
  /** The registered brokers that do not accept connections from this broker. */
  readonly silentBrokers: () => Promise<ReadonlySet<number>>;
}

export function restartRoute(broker: RestartedBroker): Route {
  return {
    method: 'GET',
    path: '/v1/can-restart',
    handle: async ({ mayReadNames, query }) => {
      const verdict = await restartAnswer(broker, restartScopeOf(query));
      const answer = mayReadNames()
        ? verdict
        : { ...verdict, reasons: hidden(verdict.reasons), warnings: hidden(verdict.warnings) };
      const { brokerId } = broker;
      const isController = broker.cluster().publisher?.image.controllerId === brokerId;
      return jsonResponse({ brokerId, isController, ...answer }, answer.canRestart ? 200 : 503);
    },
  };
}

async function restartAnswer(broker: RestartedBroker, scope: RestartScope): Promise<RestartVerdict> {
  const { brokerId, cluster, minIsrOf, conditions, silentBrokers } = broker;
  const { publisher, membership } = cluster();
  // Without a registration, the metadata may be stale and the broker may still be recovering.
  if (publisher === undefined || membership?.self === undefined)
    return no('this broker has not joined the cluster yet');
  const { image } = publisher;
  if (image.controllerId === noLeader) return no('there is no controller to elect new leaders');
  const unreachable = conditions().find(({ name }) => name === 'coordinators-unreachable');
  if (unreachable !== undefined) return no(`this broker could not join again: ${unreachable.text}`);
  broker.announceRestart();
  // A broker that was killed is still registered until its session expires. It stays in the image, because
  // reports of silence count only among three brokers.
  const silent = await silentBrokers();
  const brokers = new Map(
    [...image.brokers].map(([id, each]) => [id, silent.has(id) ? { ...each, stopping: true } : each]),
  );
  return checkRestart({ image: { ...image, brokers }, brokerId, minIsrOf }, scope);
}

function hidden(lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [withheld];
}

function no(reason: string): RestartVerdict {
  return { canRestart: false, reasons: [reason], warnings: [] };
}

export function maintenanceRoutes(mode: MaintenanceMode): Route[] {
  const path = '/v1/maintenance';
  const answer = (hasNames: boolean, status = 200): HttpResponse => {
    const { isOn, leaderships } = mode;
    const remaining = isOn ? linesOf(leaderships) : [];
    return jsonResponse(
      { maintenance: isOn, leaders: leaderships.length, remaining: hasNames ? remaining : hidden(remaining) },
      status,
    );
  };
  const begin: Route['handle'] = async ({ audit, mayReadNames }) => {
    // Maintenance mode is active from this point, regardless of how long the leaders take to move.
    audit();
    await mode.begin();
    // A partition without another replica can never move.
    return answer(mayReadNames(), mode.leaderships.every(({ kind }) => kind === 'alone') ? 200 : 503);
  };
  const end: Route['handle'] = async ({ audit, mayReadNames }) => {
    audit();
    await mode.end();
    return answer(mayReadNames());
  };
  return [
    { method: 'GET', path, handle: ({ mayReadNames }) => answer(mayReadNames()) },
    { method: 'PUT', path, isPrivate: true, isLocal: true, handle: begin },
    { method: 'DELETE', path, isPrivate: true, isLocal: true, handle: end },
  ];
}
