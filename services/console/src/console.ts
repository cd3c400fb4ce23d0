import { KafkaError } from '@naru/client';
import { HttpError, type HttpRequest, type HttpResponse, type Route } from '@naru/http';
import type { Nodes } from './api-types.ts';
import type { BrokerView } from './broker-view.ts';
import { createTopic, produce, resetOffsets } from './changes.ts';
import { LogSizes } from './cluster/extents.ts';
import { groupDetail, groupPage } from './cluster/groups.ts';
import { overviewOf } from './cluster/overview.ts';
import { settingsOf } from './cluster/settings.ts';
import { topicDetail, topicNamed, topicPage } from './cluster/topics.ts';
import { ClusterAccess } from './cluster-access.ts';
import { pageRoutes } from './page-routes.ts';
import { Query } from './query.ts';
import { RecordBrowser } from './records/record-browser.ts';

/** The console of a broker: the routes of its page and API. */
export interface Console {
  readonly routes: readonly Route[];
  close(): Promise<void>;
}

interface ApiRequest {
  readonly query: Query;
  /** The topic in the path. */
  readonly topic: string;
  readonly signal: AbortSignal;
}

export function createConsole(view: BrokerView): Console {
  const access = new ClusterAccess(view.runtime, view.bootstrapServers);
  const browser = new RecordBrowser(view, access);
  return {
    routes: [
      ...clusterRoutes(view, access),
      ...recordRoutes(browser),
      ...changeRoutes(view, access, browser),
      ...pageRoutes({ isWritable: view.isWritable }),
    ],
    close: () => access.close(),
  };
}

function clusterRoutes(view: BrokerView, access: ClusterAccess): Route[] {
  const sizes = new LogSizes(view, access);
  return [
    read('overview', () => overviewOf(view)),
    read('nodes', async (): Promise<Nodes> => {
      const [disks, coordinators] = await Promise.all([sizes.disks(), view.coordinators()]);
      return { disks, coordinators: coordinators.map(({ address, role }) => ({ address, role: role ?? null })) };
    }),
    read('broker-settings', ({ query }) =>
      settingsOf(view, access.admin, { type: 'broker', name: query.needed('id') }),
    ),
    read('topics', async ({ query }) => {
      return topicPage(view, query, query.flag('sizes') ? await sizes.byTopic() : undefined);
    }),
    read('topics/:topic', ({ topic, query }) => topicDetail(view, topic, query)),
    read('topics/:topic/extents', ({ topic }) => sizes.partitionsOf(topic)),
    read('topics/:topic/settings', ({ topic }) => {
      return settingsOf(view, access.admin, { type: 'topic', name: topicNamed(view, topic).name });
    }),
    read('groups', ({ query }) => groupPage(view, access.admin, query)),
    // The group id is a query parameter, because it can be any string, including `..`, which a path cannot contain.
    read('group', ({ query }) => groupDetail(view, access.admin, query.needed('id'))),
  ];
}

function recordRoutes(browser: RecordBrowser): Route[] {
  return [
    read('topics/:topic/records', (request) => browser.page(request)),
    read('topics/:topic/tail', (request) => browser.tail(request)),
    read('topics/:topic/record', (request) => browser.whole(request)),
  ];
}

function changeRoutes(view: BrokerView, access: ClusterAccess, browser: RecordBrowser): Route[] {
  const change = (path: string, handle: (request: HttpRequest, body: unknown) => Promise<unknown>): Route =>
    api('POST', path, async (request) => {
      if (!view.isWritable) {
        throw new HttpError(403, 'this console is read-only; console.write.enable=true on the broker allows changes');
      }
      return handle(request, await request.json());
    });
  return [
    change('topics', (_request, body) => createTopic(access.admin, body)),
    change('topics/:topic/records', ({ params }, body) => {
      return produce(access.producer, topicNamed(view, params.topic as string).name, body);
    }),
    change('topics/:topic/resend', ({ params, query, signal }) => {
      return browser.resend({ topic: params.topic as string, query: new Query(query), signal });
    }),
    change('group-offsets', (_request, body) => resetOffsets(access.admin, body)),
  ];
}

function read(path: string, handle: (request: ApiRequest) => unknown): Route {
  return api('GET', path, ({ query, params, signal }) => {
    return handle({ query: new Query(query), topic: params.topic ?? '', signal });
  });
}

function api(method: Route['method'], path: string, handle: (request: HttpRequest) => unknown): Route {
  return {
    method,
    path: `/console/api/${path}`,
    isPrivate: true,
    handle: async (request): Promise<HttpResponse> => {
      try {
        const headers = { 'content-type': 'application/json; charset=utf-8' };
        return { headers, body: JSON.stringify(await handle(request)) };
      } catch (error) {
        // The client has disconnected, so this response is never received.
        if (request.signal.aborted) return { status: 499, body: '' };
        if (error instanceof KafkaError) throw new HttpError(error.retriable ? 503 : 400, error.message);
        throw error;
      }
    },
  };
}
