import { type ApiRequest, type ApiRoute, get, post } from './api-route.ts';
import type { BrokerView } from './broker-view.ts';
import { produce } from './changes.ts';
import { topicNamed } from './cluster/topics.ts';
import { RecordBrowser } from './records/record-browser.ts';

/** The routes for messages and for the applications that process them. */
export function dataRoutes(_broker: BrokerView): ApiRoute[] {
  const browser = ({ view, access }: ApiRequest): RecordBrowser => new RecordBrowser(view, access);
  return [
    get('topics/:topic/records', ['read', 'topic'], (request) => browser(request).page(request)),
    get('topics/:topic/tail', ['read', 'topic'], (request) => browser(request).tail(request)),
    get('topics/:topic/record', ['read', 'topic'], (request) => browser(request).whole(request)),
    post('topics/:topic/resend', ['write', 'topic'], (request) => browser(request).resend(request)),
    post('topics/:topic/records', ['write', 'topic'], ({ view, access, topic, body }) => {
      return produce(access.producer, topicNamed(view, topic).name, body);
    }),
  ];
}
