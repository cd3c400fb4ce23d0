import {
  type broker,
  brokerMethods,
  type Codec,
  RpcError,
  type RpcStream,
  type ServiceBinding,
  type StreamContext,
  shareMethods,
  stream,
  unary,
} from '@naru/rpc';
import { closeOnError } from '../../requests/produce/close-on-error.ts';
import type { RequestTable } from '../../requests/request-table.ts';
import type { UnaryEntry } from '../../requests/unary-entry.ts';
import type { Caller, ClientSession } from '../../security/caller.ts';
import { grpcClient } from '../limits/quota-enforcer.ts';
import type { SharedResources } from '../shared-resources.ts';
import { FetchStream, type SendFetched } from './fetch-stream.ts';
import { LimitedCall, shareOf } from './limited-calls.ts';
import { RequestStream, type StreamService } from './request-stream.ts';
import { ShareStream } from './share-stream.ts';

/** The budget of memory tells clients apart by their ids, also on a connection that has only streams. */
function callerOf({ session, clientId }: Pick<StreamContext, 'session' | 'clientId'>): ClientSession {
  const caller = session as ClientSession;
  if (caller !== undefined) caller.clientId = clientId;
  return caller;
}

/** The request table as gRPC services. */
export function clientServices(table: RequestTable, shared: SharedResources): readonly ServiceBinding[] {
  const { clientLimits } = shared;
  const share = (context: StreamContext) => clientLimits && shareOf(clientLimits, context);
  return [
    stream(brokerMethods.produce, (opened, context) => {
      const service = produceService(table, opened, callerOf(context));
      opened.handle(new RequestStream(opened, service, shared, grpcClient(context), share(context)));
    }),
    stream(brokerMethods.fetch, (opened, context) => {
      const open = (send: SendFetched) => table.fetch.open(callerOf(context), send, share(context));
      opened.handle(new FetchStream(opened, open, shared, grpcClient(context), share(context)));
    }),
    stream(shareMethods.shareFetch, (opened, context) => {
      const member = { caller: callerOf(context), client: grpcClient(context), share: share(context) };
      opened.handle(new ShareStream(opened, { ...shared, ...member, sessions: table.shares }));
    }),
    ...unaryServices(table.unary, shared),
  ];
}

/** Services for unary requests. */
export function unaryServices(
  entries: readonly UnaryEntry[],
  { budget, requests, quotas, clientLimits }: SharedResources,
): readonly ServiceBinding[] {
  return entries.map(({ method, handle, cost }) => {
    const [, service = '', name = ''] = method.path.split('/');
    // Requests that brokers forward to the controller are counted again there, under a separate name.
    const api = service.endsWith('.Controller') ? `Forwarded${name}` : name;
    return unary(method, async (request, context) => {
      const caller = callerOf(context);
      const limited = clientLimits && new LimitedCall(clientLimits, api, context);
      limited?.check(request as object);
      const timer = requests.started(api);
      const signal = (): AbortSignal => context.signal;
      const serve = () => {
        timer.begins();
        const pending = handle(request, caller);
        timer.handled();
        if (quotas?.isActive) quotas.recordCall(context, timer);
        return pending;
      };
      const run = () => budget.calls.run(cost, signal, () => (limited === undefined ? serve() : limited.handle(serve)));
      const response = await (quotas?.isActive ? quotas.call({ api, context, timer }, run) : run());
      timer.answered(response as object);
      const encoded =
        limited === undefined ? response : await limited.encode(method.response as Codec<object>, response as object);
      timer.sent();
      return encoded;
    });
  });
}

function produceService(
  { produce, produceCost }: RequestTable,
  opened: RpcStream<broker.ProduceResponse, broker.ProduceRequest>,
  caller: Caller,
): StreamService<broker.ProduceRequest, broker.ProduceResponse> {
  return {
    api: 'Produce',
    cost: produceCost,
    bytes: ({ partitions }) => partitions.reduce((bytes, { records }) => bytes + records.length, 0),
    advise: (response, requestBytesMax) => ({ ...response, requestBytesMax }),
    serve: (request, done) => {
      if (request.acks !== 0) return produce.handle(request, caller, done);
      produce.handle(request, caller, ({ partitions }, work) => {
        closeOnError(partitions, ({ topic, partition }, errorName) => {
          opened.fail(new RpcError('failed-precondition', `${topic}-${partition} with acks=0: ${errorName}`));
        });
        done(undefined, work);
      });
    },
  };
}
