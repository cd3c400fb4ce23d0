import { codecOf, type GeneratedMessage } from './codec/codec.ts';
import { ConsolesDefinition, PermissionsDefinition } from './generated/naru/broker/v1/access.ts';
import { ActivityDefinition } from './generated/naru/broker/v1/activity.ts';
import { BackupDefinition } from './generated/naru/broker/v1/backup.ts';
import { BrokerDefinition } from './generated/naru/broker/v1/broker.ts';
import { GroupsDefinition } from './generated/naru/broker/v1/groups.ts';
import { RebalancerDefinition } from './generated/naru/broker/v1/rebalancer.ts';
import { ControllerDefinition, PeerDefinition, ReplicationDefinition } from './generated/naru/broker/v1/replication.ts';
import { SchedulesDefinition } from './generated/naru/broker/v1/schedules.ts';
import { SharesDefinition } from './generated/naru/broker/v1/shares.ts';
import { TransactionsDefinition } from './generated/naru/broker/v1/transactions.ts';
import { CoordinatorDefinition } from './generated/naru/coordinator/v1/coordinator.ts';
import { QuorumDefinition } from './generated/naru/coordinator/v1/quorum.ts';
import { IdentityDefinition } from './generated/naru/rpc/v1/identity.ts';
import type { Method, StreamMethod, UnaryMethod } from './method.ts';

interface MethodDefinition {
  readonly name: string;
  readonly requestType: unknown;
  readonly requestStream: boolean;
  readonly responseType: unknown;
  readonly responseStream: boolean;
}

interface ServiceDefinition {
  readonly fullName: string;
  readonly methods: { readonly [name: string]: MethodDefinition };
}

type MessageOf<Generated> = Generated extends { decode(...input: never[]): infer Message } ? Message : never;

type MethodOf<Definition extends MethodDefinition> = Definition['requestStream'] extends true
  ? StreamMethod<MessageOf<Definition['requestType']>, MessageOf<Definition['responseType']>>
  : UnaryMethod<MessageOf<Definition['requestType']>, MessageOf<Definition['responseType']>>;

/** The methods of a generated service by name: `produce`, `metadata`, … */
export type MethodsOf<Definition extends ServiceDefinition> = {
  readonly [Name in keyof Definition['methods']]: MethodOf<Definition['methods'][Name]>;
};

/**
 * Creates typed methods and their codecs from a generated service. A method streams in both directions or in neither.
 */
export function methodsOf<Definition extends ServiceDefinition>(definition: Definition): MethodsOf<Definition> {
  const methods: { [name: string]: Method<unknown, unknown> } = {};
  for (const [name, method] of Object.entries(definition.methods)) {
    if (method.requestStream !== method.responseStream) {
      throw new Error(`${definition.fullName}/${method.name}: one-way streams are not supported`);
    }
    methods[name] = {
      kind: method.requestStream ? 'stream' : 'unary',
      path: `/${definition.fullName}/${method.name}`,
      request: codecOf(method.requestType as GeneratedMessage<unknown>),
      response: codecOf(method.responseType as GeneratedMessage<unknown>),
    };
  }
  return methods as unknown as MethodsOf<Definition>;
}

/** Client requests to a broker. */
export const brokerMethods = /* @__PURE__ */ methodsOf(BrokerDefinition);
/** Requests from group members and tools to a broker. */
export const groupMethods = /* @__PURE__ */ methodsOf(GroupsDefinition);
/** Requests from the members of share groups and from tools to a broker. */
export const shareMethods = /* @__PURE__ */ methodsOf(SharesDefinition);
/** Requests from transactional producers and tools to a broker. */
export const transactionMethods = /* @__PURE__ */ methodsOf(TransactionsDefinition);
/** Requests about scheduled records from producers and tools to a broker. */
export const scheduleMethods = /* @__PURE__ */ methodsOf(SchedulesDefinition);
/** Requests from tools to the controller. */
export const rebalancerMethods = /* @__PURE__ */ methodsOf(RebalancerDefinition);
/** Requests from tools to any broker. */
export const backupMethods = /* @__PURE__ */ methodsOf(BackupDefinition);
/** Requests from a follower to a leader. */
export const replicationMethods = /* @__PURE__ */ methodsOf(ReplicationDefinition);
/** Requests from brokers to the controller. */
export const controllerMethods = /* @__PURE__ */ methodsOf(ControllerDefinition);
/** Requests between brokers. */
export const peerMethods = /* @__PURE__ */ methodsOf(PeerDefinition);
/** Requests between brokers for the charts of the console. */
export const activityMethods = /* @__PURE__ */ methodsOf(ActivityDefinition);
/** Requests between the consoles of brokers. */
export const consoleMethods = /* @__PURE__ */ methodsOf(ConsolesDefinition);
/** Requests from Connect and the schema registry to a broker. */
export const permissionMethods = /* @__PURE__ */ methodsOf(PermissionsDefinition);
/** Client requests to a coordinator. */
export const coordinatorMethods = /* @__PURE__ */ methodsOf(CoordinatorDefinition);
/** Messages between coordinators. */
export const quorumMethods = /* @__PURE__ */ methodsOf(QuorumDefinition);
/** Requests to every node. */
export const identityMethods = /* @__PURE__ */ methodsOf(IdentityDefinition);
