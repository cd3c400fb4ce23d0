import { randomBytes } from 'node:crypto';
import { type ApiRoute, get, post } from './api-route.ts';
import { ConnectClient } from './applications/connect-client.ts';
import { Connectors } from './applications/connectors.ts';
import { describeFlow } from './applications/flow.ts';
import { describeApplication, listApplications } from './applications/streams.ts';
import { describeSubject, listSubjects } from './applications/subjects.ts';
import type { BrokerView } from './broker-view.ts';
import type { Registry } from './formats/registry.ts';
import { produce } from './records/produce.ts';
import { RecordBrowser } from './records/record-browser.ts';
import { serviceSettings } from './service-settings.ts';

/**
 * A connector runs with the permissions of its worker. As in Connect's API, a change therefore needs Alter on the
 * cluster, with which users can already grant themselves every permission.
 */
const toChangeConnectors = ['alter', 'cluster'] as const;
const toSeeConnectors = ['describe-configs', 'cluster'] as const;

/** The routes for messages and for the applications that process them. */
export function dataRoutes(broker: BrokerView, registry: Registry): ApiRoute[] {
  const browser = new RecordBrowser(registry);
  const connectors = new Connectors(new ConnectClient(serviceSettings(broker, 'connect')), randomBytes(32));
  return [
    get('topics/:topic/records', ['read', 'topic'], (request) => browser.page(request)),
    get('topics/:topic/tail', ['read', 'topic'], (request) => browser.tail(request)),
    get('topics/:topic/record', ['read', 'topic'], (request) => browser.whole(request)),
    get('topics/:topic/letters', ['read', 'topic'], (request) => browser.letters(request)),
    post('topics/:topic/resend', ['write', 'topic'], (request) => browser.resend(request)),
    post('topics/:topic/records', ['write', 'topic'], (request) => produce(request, registry)),
    get('connectors', toSeeConnectors, () => connectors.list()),
    get('connector', toSeeConnectors, (request) => connectors.detail(request)),
    get('connector-plugins', toSeeConnectors, () => connectors.plugins()),
    post('connector-form', toChangeConnectors, (request) => connectors.form(request)),
    post('connector', toChangeConnectors, (request) => connectors.save(request)),
    post('connector-action', toChangeConnectors, (request) => connectors.act(request)),
    post('connector-repair', toChangeConnectors, (request) => connectors.repair(request)),
    post('connector-dismiss', toChangeConnectors, (request) => connectors.dismiss(request)),
    get('subjects', 'per-item', (request) => listSubjects(request, registry)),
    get('subject', 'per-item', (request) => describeSubject(request, registry)),
    get('streams', 'per-item', listApplications),
    get('streams-application', ['describe', 'group'], describeApplication),
    get('flow', 'per-item', (request) => describeFlow(request, connectors)),
  ];
}
