import { type Api, type Decoded, type Encodable, errorCodes, type Fields } from '@naru/kafka-protocol';
import type { UnaryMethod } from '@naru/rpc';
import { sliceItems } from '@naru/runtime';
import type { ControllerCall } from '../controller/forwarder.ts';
import type { AuditLog } from '../security/audit-log.ts';
import type { Caller } from '../security/caller.ts';
import { Access, RefusedAccess } from './authorization/access.ts';
import { type Awaitable, mapAwaitable, type Rule } from './authorization/acl-rule.ts';
import type { Needs } from './authorization/required-acls.ts';
import { type ErrorHandler, type KafkaApi, type KafkaCaller, simpleApi } from './kafka/kafka-api.ts';
import type { KafkaDependencies } from './kafka/kafka-dependencies.ts';
import { unexpected } from './kafka/unexpected-error.ts';
import type { Admission } from './limits/growth.ts';
import type { RequestDependencies } from './request-dependencies.ts';
import { fromCoordinator, IsolatedError, notCoordinator, type Source, unlessIsolated } from './response-source.ts';

/** `variant` describes how a request in Kafka's protocol differs from the gRPC request. */
export type Handler<Request, Response, Variant> = (
  deps: RequestDependencies,
  request: Request,
  caller: Caller,
  variant?: Variant,
) => Awaitable<Response>;

/** One change with its result. It must not contain secrets, so settings appear only by name. */
interface Change {
  readonly errorCode: number | undefined;
  readonly [field: string]: unknown;
}

interface Declaration<Request, Response, Variant> {
  /** The bytes that a request counts against `queued.max.request.bytes`, in addition to its message. */
  readonly cost: number;
  /** Set if the response has the full state of an item each time the request names it. */
  readonly limitsRepeats?: true;
  /** The state from which the response comes; default: the metadata. */
  readonly source?: (request: Request) => Source;
  readonly rule: Rule<Request, Response>;
  /** Required if the request creates state that outlasts it. Runs after the rule. */
  readonly admit?: Admission<Request>;
  readonly handle: Handler<Request, Response, Variant>;
  /** The call that the handler forwards to the controller. */
  readonly atController?: ControllerCall<Request, Response>;
  /** The changes that affect other clients. Reads and the normal operation of clients have 'none'. */
  readonly audit: 'none' | ((request: Request, response: Response) => Iterable<Change>);
}

interface TranslationContext<Request, Response, Variant> {
  /** Calls the API on behalf of the client. */
  readonly call: (request: Request, variant?: Variant) => Awaitable<Response>;
  readonly deps: KafkaDependencies;
  readonly version: number;
  readonly caller: KafkaCaller;
  /** The permissions that the rule of the API requires. */
  readonly needs: Needs;
}

interface TranslationOptions {
  /** The permissions of other APIs that the translation calls. */
  readonly alsoNeeds?: Needs;
  readonly onError?: (deps: KafkaDependencies) => ErrorHandler;
}

/**
 * An API that brokers serve to clients. Its `call` applies the rule, runs the handler, confirms that the response is
 * current, and writes the audit log.
 */
export interface ClientApi<Request = unknown, Response = unknown, Variant = never>
  extends Omit<Declaration<Request, Response, Variant>, 'handle'> {
  readonly method: UnaryMethod<Request, Response>;
  /** The name of the method, such as CreateTopics. */
  readonly name: string;
  readonly call: Handler<Request, Response, Variant>;
  readonly translations: readonly ((deps: KafkaDependencies) => KafkaApi)[];
  /** Also serves the API as one of Kafka's, with the same permissions and the same cost. */
  withKafka<KafkaRequest extends Fields, KafkaResponse extends Fields>(
    api: Api<KafkaRequest, KafkaResponse>,
    versions: readonly [min: number, max: number],
    translate: (
      request: Decoded<KafkaRequest>,
      context: TranslationContext<Request, Response, Variant>,
    ) => Awaitable<Encodable<KafkaResponse>>,
    options?: TranslationOptions,
  ): ClientApi<Request, Response, Variant>;
}

/** Declares an API. Brokers serve the declarations that `client-apis.ts` lists. */
export function defineApi<Request, Response, Variant = never>(
  method: UnaryMethod<Request, Response>,
  { handle, ...declared }: Declaration<NoInfer<Request>, NoInfer<Response>, Variant>,
): ClientApi<Request, Response, Variant> {
  const { rule, admit, audit, cost, source: sourceOf } = declared;
  const { needs } = rule;
  const name = method.path.slice(method.path.lastIndexOf('/') + 1);
  const call: Handler<Request, Response, Variant> = (deps, request, caller, variant) => {
    const access = new Access(deps.authorizer, caller, deps.scheduler);
    const source = sourceOf?.(request) ?? 'metadata';
    const serve = (admitted: Request): Awaitable<Response> =>
      mapAwaitable(handle(deps, admitted, caller, variant), (response) => inOwnTurn(deps, response));
    const serveAdmitted = (allowed: Request): Awaitable<Response> => {
      const refusal = admit?.(deps, allowed, caller);
      return refusal ? rule.apply(new RefusedAccess(deps.authorizer, caller, refusal), allowed, serve) : serve(allowed);
    };
    const respond = (): Awaitable<Response> => rule.apply(access, request, serveAdmitted);
    const refuseAsReplaced = (): Awaitable<Response> =>
      rule.apply(new RefusedAccess(deps.authorizer, caller, notCoordinator), request, () => {
        throw new IsolatedError(deps);
      });
    // The ACLs are metadata too, so a denial is confirmed like any other response.
    const result =
      source === 'broker'
        ? respond()
        : source === 'metadata'
          ? unlessIsolated(deps, caller, respond)
          : fromCoordinator(deps, caller, source, respond, refuseAsReplaced);
    const log = deps.audit;
    if (audit === 'none' || log === undefined) return result;
    return mapAwaitable(result, (response) => {
      const { validateOnly } = request as { readonly validateOnly?: boolean };
      const changes = validateOnly ? [] : audit(request, response);
      const write = (change: Change): void => writeChange(log, caller, name, change);
      if (!Array.isArray(changes) || changes.length > sliceItems)
        return deps.scheduler.each(changes, write).then(() => response);
      for (const change of changes) write(change);
      return response;
    });
  };
  return {
    ...declared,
    method,
    name,
    call,
    translations: [],
    withKafka(api, versions, translate, { alsoNeeds = [], onError } = {}) {
      const options = { versions, costBytes: cost, needs: [...needs, ...alsoNeeds] };
      const translation = (deps: KafkaDependencies): KafkaApi =>
        simpleApi(api, { ...options, onError: onError?.(deps) ?? unexpected(deps.logger) }, (sent, version, caller) =>
          translate(sent, {
            call: (request, variant) => call(deps, request, caller, variant),
            deps,
            version,
            caller,
            needs,
          }),
        );
      return { ...this, translations: [...this.translations, translation] };
    },
  };
}

/** Denied changes are omitted, because the authorizer logs them as missing permissions. */
function writeChange(log: AuditLog, caller: Caller, api: string, { errorCode, ...change }: Change): void {
  const action = api.charAt(0).toLowerCase() + api.slice(1);
  if (errorCode === errorCodes.NONE) log.changed(caller, action, change);
  // After a timeout, the change may have been made.
  else if (errorCode === errorCodes.REQUEST_TIMED_OUT) log.changed(caller, action, { ...change, isUncertain: true });
}

/** A long response is built in one turn of the event loop, and filtered or translated in another. */
function inOwnTurn<Response>({ scheduler }: RequestDependencies, response: Response): Awaitable<Response> {
  const isLong = Object.values(response as object).some((part) => Array.isArray(part) && part.length > sliceItems);
  return isLong ? scheduler.next().then(() => response) : response;
}
