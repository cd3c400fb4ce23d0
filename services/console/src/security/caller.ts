import { HttpError, type HttpRequest } from '@naru/http';
import type { User } from '../api-route.ts';
import type { BrokerView, ClusterImage, TopicImage } from '../broker-view.ts';
import type { ClientCredentials, ConsoleSecurity, Visitor } from './console-security.ts';

/** The sender of a request, once it has been authenticated. */
export interface Caller extends User {
  /** Undefined if the caller has the permissions of the broker. */
  readonly credentials: ClientCredentials | undefined;
  readonly session?: { readonly csrfToken: string; readonly expiresMs: number };
  mayCreateTopics(): boolean;
  audit(action: string, details: Readonly<Record<string, unknown>>): void;
}

/** A visitor of a console without authentication, or the holder of the node's token. */
export function unrestrictedCaller(principal: string, audit: Caller['audit']): Caller {
  return { principal, credentials: undefined, may: () => true, mayCreateTopics: () => true, require: () => {}, audit };
}

export function restrictedCaller(security: ConsoleSecurity, principal: string, request: HttpRequest): Caller {
  const visitor: Visitor = { principal, host: request.peer.host };
  return {
    principal,
    credentials: security.credentialsFor(visitor),
    may: (...permission) => security.allows(visitor, ...permission),
    mayCreateTopics: () =>
      security.allows(visitor, 'create', 'cluster') || security.allowsAny(visitor, 'create', 'topic'),
    require: (...permission) => {
      const denial = security.denial(visitor, ...permission);
      if (denial !== undefined) throw new HttpError(403, denial);
    },
    audit: (action, details) => {
      // A preview is sent with POST, but changes nothing.
      if (request.method === 'GET' || details.isPreview) security.audit.read(visitor, action);
      else security.audit.changed(visitor, action, details);
    },
  };
}

/** Removes the topics that the user may not describe, so that no route has to remember to do so. */
export function restrictedView(view: BrokerView, user: User, host: string): BrokerView {
  const isVisible = (name: string, type?: 'group'): boolean => user.may('describe', type ?? 'topic', name);
  let last: { readonly whole: ClusterImage; readonly restricted: ClusterImage } | undefined;
  const cluster = (): ClusterImage => {
    const whole = view.cluster;
    if (last?.whole === whole) return last.restricted;
    const topics = new Map<string, TopicImage>();
    for (const topic of whole.topics.values()) if (isVisible(topic.name)) topics.set(topic.name, topic);
    last = { whole, restricted: { ...whole, topics } };
    return last.restricted;
  };
  return {
    ...view,
    get cluster() {
      return cluster();
    },
    get conditions() {
      // The text of a condition may name any partition.
      const hidesTexts = cluster().topics.size < view.cluster.topics.size;
      return view.conditions.map(({ text, groups = [], ...condition }) => ({
        ...condition,
        text: hidesTexts ? condition.name : text,
        groups: groups.filter(({ group, topic }) => isVisible(group, 'group') && isVisible(topic)),
      }));
    },
    findIds: (search) => view.findIds(search, { principal: user.principal, host }),
    timeline: () => view.timeline(isVisible),
  };
}
