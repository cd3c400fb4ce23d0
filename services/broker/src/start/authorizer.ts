import type { Rpc } from '@naru/rpc';
import { AclWriter } from '../metadata/acl-writer.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import type { PeerChannels } from '../replication/peer-channels.ts';
import type { AclDependencies } from '../requests/admin/admin-dependencies.ts';
import { MetadataPropagation } from '../requests/admin/metadata-propagation.ts';
import { AclAuthorizer } from '../security/acl-authorizer.ts';
import { type Authorizer, everythingAllowed } from '../security/authorizer.ts';
import type { BrokerGate } from '../security/broker-gate.ts';
import type { Caller } from '../security/caller.ts';
import { ClientQuotas } from '../security/quotas/client-quotas.ts';
import type { BrokerContext } from './broker-context.ts';
import type { Cluster } from './cluster.ts';

/** What clients may do, and how much. Both apply to requests, and to the delivery of scheduled records. */
export interface ClientRules {
  readonly authorizer: Authorizer;
  readonly quotas: ClientQuotas;
}

export function clientRulesOf(context: BrokerContext, publisher: MetadataPublisher, gate: BrokerGate): ClientRules {
  const { config, runtime } = context;
  return {
    authorizer: authorizerOf(context, publisher, gate),
    quotas: new ClientQuotas({
      quotas: () => publisher.image.clientQuotas,
      nowMs: () => runtime.clock.monotonicMs(),
      samples: config['quota.window.num'],
      sampleSeconds: config['quota.window.size.seconds'],
      mutationSamples: config['controller.quota.window.num'],
      mutationSampleSeconds: config['controller.quota.window.size.seconds'],
    }),
  };
}

/** Without `authorizer.class.name`, everything is allowed. */
function authorizerOf(
  { config: { access }, audit }: BrokerContext,
  source: MetadataPublisher,
  gate: BrokerGate,
): Authorizer {
  if (access === undefined) return everythingAllowed;
  const onDenied = audit && ((caller: Caller, needs: string, hint?: string) => audit.denied(caller, needs, hint));
  const authorizer = new AclAuthorizer({ ...access, source });
  source.subscribe(() => authorizer.refresh());
  return withBrokers(authorizer, gate, {
    onDenied,
    createsDespiteDeny: access.createsDespiteDeny,
  });
}

/** Brokers are allowed every operation, like super users, because they can also write to the coordinators directly. */
function withBrokers(
  authorizer: Authorizer,
  gate: BrokerGate,
  settings: Pick<Authorizer, 'onDenied' | 'createsDespiteDeny'>,
): Authorizer {
  return {
    ...settings,
    get version() {
      return authorizer.version;
    },
    // The ACLs are checked first, because client requests are far more frequent.
    allows: (caller, ...what) => authorizer.allows(caller, ...what) || gate.hasProof(caller),
    allowsAny: (caller, ...what) => authorizer.allowsAny(caller, ...what) || gate.hasProof(caller),
    verdict: (caller, ...what) => (gate.hasProof(caller) ? 'allow' : authorizer.verdict(caller, ...what)),
  };
}

/** The dependencies of the ACL requests. Undefined without an authorizer. */
export function aclsOf(
  { runtime, config }: BrokerContext,
  { publisher, membership }: Cluster,
  rpc: Rpc,
  peers: PeerChannels,
): AclDependencies | undefined {
  if (config.access === undefined) return undefined;
  const { timers, clock } = runtime;
  const { interBroker: interBrokerListener } = config.listening;
  return {
    publisher,
    clock,
    writer: new AclWriter({ publisher, session: () => membership.session, timers, clock }),
    brokers: new MetadataPropagation({
      rpc,
      peers,
      interBrokerListener,
      brokerId: config['broker.id'],
      publisher,
      timers,
      clock,
    }),
  };
}
