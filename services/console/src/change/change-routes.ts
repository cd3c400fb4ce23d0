import { HttpError } from '@naru/http';
import { type ApiRequest, type ApiRoute, post } from '../api-route.ts';
import type { Applied, ChangeKind, Preview } from '../api-types.ts';
import type { ServiceTopics } from '../applications/service-topics.ts';
import type { BrokerView } from '../broker-view.ts';
import type { HangingTransactions } from '../cluster/transactions.ts';
import { Fields } from '../fields.ts';
import type { Registry } from '../formats/registry.ts';
import { TicketStore } from '../ticket-store.ts';
import { createAcls, deleteAcls } from './acl-changes.ts';
import { deleteGroup, resetOffsets } from './group-changes.ts';
import { clearLosses, retryDeadJob, retryDeadJobs } from './loss-changes.ts';
import { cancelReassignments, drain, rebalance } from './placement-changes.ts';
import type { Plan, Planner } from './plan.ts';
import { changeScheduled, clearScheduledLosses, sendFailedScheduled } from './schedule-changes.ts';
import { deleteSchema, registerSchema } from './schema-changes.ts';
import { addPartitions, alterTopic, createTopic, deleteRecords, deleteTopic } from './topic-changes.ts';
import { abortHangingTransaction, abortTransaction } from './transaction-changes.ts';
import { deleteUser, setQuota, setUser } from './user-changes.ts';

const previewLifetimeMs = 10 * 60_000;
const rowsMax = 200;

interface Pending {
  readonly principal: string;
  readonly kind: string;
  readonly plan: Plan;
  replan(request: ApiRequest): Promise<Plan>;
}

/** A route for the preview of each kind of change, and one route that applies a preview. */
export function changeRoutes(
  { runtime }: BrokerView,
  hanging: HangingTransactions,
  registry: Registry,
  serviceTopics: ServiceTopics,
): ApiRoute[] {
  // A change of a topic needs a confirmation exactly if it can destroy records.
  const withLosses =
    (planner: Planner): Planner =>
    async (input, request) => {
      const plan = await planner(input, request);
      if (plan.confirmation === undefined) return plan;
      return { ...plan, warnings: [...(await serviceTopics.warnings(input.text('topic'))), ...(plan.warnings ?? [])] };
    };
  const planners: Record<ChangeKind, Planner> = {
    'create-topic': createTopic,
    'alter-topic': withLosses(alterTopic),
    'add-partitions': addPartitions,
    'delete-records': withLosses(deleteRecords),
    'delete-topic': withLosses(deleteTopic),
    'register-schema': registerSchema(registry),
    'delete-schema': deleteSchema(registry),
    'reset-offsets': resetOffsets,
    'delete-group': deleteGroup,
    'clear-losses': clearLosses,
    'retry-dead-job': retryDeadJob,
    'retry-dead-jobs': retryDeadJobs,
    'cancel-scheduled': changeScheduled('cancelScheduled'),
    'send-scheduled': changeScheduled('sendScheduled'),
    'send-failed-scheduled': sendFailedScheduled,
    'clear-scheduled-losses': clearScheduledLosses,
    'create-acls': createAcls,
    'delete-acls': deleteAcls,
    'set-user': setUser,
    'delete-user': deleteUser,
    'set-quota': setQuota,
    rebalance,
    drain,
    'cancel-reassignments': cancelReassignments,
    'abort-transaction': abortTransaction,
    'abort-hanging-transaction': abortHangingTransaction(hanging),
  };
  const pending = new TicketStore<Pending>(runtime.clock, { total: 64, perOwner: 16 });
  return [
    ...Object.entries(planners).map(([kind, planner]) =>
      post(`changes/${kind}`, 'per-item', (request) => preview(pending, kind, planner, request)),
    ),
    post('apply', 'per-item', (request) => apply(pending, request)),
    // Scripts use these two routes, which make a change without a preview.
    post('topics', 'per-item', async (request) => {
      const body = new Fields(request.body);
      const [name, partitions, replicationFactor] = ['name', 'partitions', 'replicationFactor'].map((f) =>
        body.value(f),
      );
      await applyDirectly(createTopic, { name, partitions, replicationFactor }, request);
      return { name };
    }),
    post('group-offsets', 'per-item', async (request) => {
      const body = new Fields(request.body);
      const [group, topic, to] = ['group', 'topic', 'to'].map((name) => body.value(name));
      const input = { group, topic, to: typeof to === 'number' ? { timeMs: to } : to };
      return { partitions: (await applyDirectly(resetOffsets, input, request)).rows.length };
    }),
  ];
}

async function preview(
  pending: TicketStore<Pending>,
  kind: string,
  planner: Planner,
  request: ApiRequest,
): Promise<Preview> {
  request.audit({ isPreview: true });
  const input = new Fields(request.body);
  const replan = (current: ApiRequest): Promise<Plan> => planner(input, current);
  const plan = await replan(request);
  const { principal } = request.user;
  const { summary, columns, rows, warnings = [], confirmation = null } = plan;
  const id = rows.length === 0 ? null : pending.add(principal, { principal, kind, plan, replan }, previewLifetimeMs);
  const omittedRows = Math.max(0, rows.length - rowsMax);
  return { id, summary, columns, rows: rows.slice(0, rowsMax), omittedRows, warnings, confirmation };
}

async function apply(pending: TicketStore<Pending>, request: ApiRequest): Promise<Applied> {
  const approval = new Fields(request.body).only('id', 'confirmation');
  const id = approval.text('id');
  const found = pending.get(id);
  if (found?.principal !== request.user.principal) {
    throw new HttpError(409, 'the preview has expired or has already been applied: preview the change again');
  }
  const { kind, plan, replan } = found;
  if (plan.confirmation !== undefined && approval.value('confirmation') !== plan.confirmation) {
    throw new HttpError(400, `type '${plan.confirmation}' to confirm this change`);
  }
  // Removed before the first wait, so that a repeated request cannot make the change twice.
  pending.delete(id);
  const basisOf = ({ basis, rows }: Plan): string => JSON.stringify(basis ?? rows);
  if (basisOf(await replan(request)) !== basisOf(plan)) {
    throw new HttpError(
      409,
      'the cluster has changed since the preview, so nothing was done: preview the change again',
    );
  }
  request.audit({ change: kind, summary: plan.summary });
  return { message: await execute(plan, request) };
}

async function applyDirectly(planner: Planner, input: object, request: ApiRequest): Promise<Plan> {
  const plan = await planner(new Fields(input), request);
  request.audit({ summary: plan.summary });
  await execute(plan, request);
  return plan;
}

async function execute({ apply, note }: Plan, { view, user, access }: ApiRequest): Promise<string> {
  const message = await apply(access.admin);
  if (note !== undefined) view.recordChange(user.principal, note);
  return message;
}
