import { errorCodes } from '@naru/kafka-protocol';
import { type rebalancer, rebalancerMethods } from '@naru/rpc';
import type { Controller } from '../../controller/controller.ts';
import { obstacleOf, receiversOf, trackMoves } from '../../controller/core/rebalance-status.ts';
import type { Refusal } from '../../controller/core/refusal.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { Rebalance } from '../../metadata/rebalance.ts';
import { theCluster } from '../authorization/access.ts';
import { wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { largeCost } from '../limits/request-costs.ts';
import { type AdminDependencies, asController } from './admin-dependencies.ts';

type Response = rebalancer.RebalanceResponse;
type Outcome = { readonly ok: true; readonly rebalance?: Rebalance | undefined } | Refusal;

const obstaclesMax = 10;

export const alterRebalanceApi = defineApi(rebalancerMethods.alterRebalance, {
  cost: largeCost,
  rule: wholeRequest([need('alter', 'cluster')], () => theCluster, refused),
  handle: ({ admin }, request) => alterRebalance(admin, request),
  audit: ({ id, start, cancel, throttle }, { errorCode }) => {
    const started = start && { description: start.description, moves: start.moves.length };
    return [{ id, ...started, ...(cancel && !start ? { cancel } : { throttle }), errorCode }];
  },
});

export const describeRebalanceApi = defineApi(rebalancerMethods.describeRebalance, {
  cost: largeCost,
  rule: wholeRequest([need('describe', 'cluster')], () => theCluster, refused),
  handle: ({ admin }) => describeRebalance(admin),
  audit: 'none',
});

function alterRebalance(deps: AdminDependencies, request: rebalancer.AlterRebalanceRequest): Promise<Response> {
  return respond(deps, (term) => term.alterRebalance(request, request.validateOnly));
}

/** Only the controller responds, because the metadata of another broker may not show the rebalance yet. */
function describeRebalance(deps: AdminDependencies): Promise<Response> {
  return respond(deps, async () => ({ ok: true, rebalance: deps.publisher.image.rebalance }));
}

async function respond(
  { forwarder, publisher }: AdminDependencies,
  work: (term: NonNullable<Controller['term']>) => Promise<Outcome>,
): Promise<Response> {
  const outcome = await asController(forwarder.controller, work);
  if (!outcome.ok) return refused(outcome);
  const status = outcome.rebalance && statusOf(publisher.image, outcome.rebalance);
  return { errorCode: errorCodes.NONE, errorMessage: '', status };
}

function refused({ error, message }: Refusal): Response {
  return { errorCode: errorCodes[error], errorMessage: message, status: undefined };
}

function statusOf(image: MetadataImage, rebalance: Rebalance): rebalancer.RebalanceStatus {
  const { id, description, state, startedAt, throttle, drained } = rebalance;
  const { moves, counts } = trackMoves(image, rebalance);
  const active = moves.filter(({ phase }) => phase === 'active');
  const unfinished = state === 'running' ? moves.filter(({ phase }) => phase !== 'done') : active;
  const backlogs = new Map<number, number>();
  for (const move of unfinished) {
    for (const brokerId of receiversOf(move)) backlogs.set(brokerId, (backlogs.get(brokerId) ?? 0) + move.sizeBytes);
  }
  return {
    id,
    description,
    state,
    startedAt,
    throttle,
    ...counts,
    active: active.map(({ topic, partition, from, to, sizeBytes }) => {
      return { topic: topic.name, partition, from: [...from], to: [...to], sizeBytes };
    }),
    backlogs: [...backlogs].map(([brokerId, sizeBytes]) => ({ brokerId, sizeBytes })),
    obstacles: [...new Set(unfinished.flatMap((move) => obstacleOf(image, move) ?? []))].slice(0, obstaclesMax),
    drainedBrokers: [...drained],
  };
}
