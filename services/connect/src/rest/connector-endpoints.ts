import { HttpError, type HttpResponse, jsonResponse } from '@naru/http';
import type { Properties } from '../api/plugin.ts';
import type { Leader } from '../herder/leader.ts';
import { attempt } from '../herder/waiting.ts';
import { configEntries, type TargetState } from '../storage/config-state.ts';
import { isFailing } from '../storage/status-state.ts';
import type { ConnectorOffset } from '../worker/worker.ts';
import { checkConnector, newConnectorIn, offsetsIn, propertiesIn, withName } from './bodies.ts';
import type { Call, Endpoint } from './dispatch.ts';
import { repairEndpoints } from './repair-endpoints.ts';
import { catchUpMs, type StateView } from './views.ts';

/** After this time, a stored change is confirmed although its effects are not complete. */
const effectMs = 5_000;

const one = '/connectors/:name';

export const connectorEndpoints: readonly Endpoint[] = [
  read('/connectors', list),
  read(one, ({ views, name, user }) => views.info(name, user)),
  read(`${one}/config`, ({ views, name, user }) => views.shown(views.config(name), user)),
  read(`${one}/status`, ({ views, name, user }) => views.status(name, user)),
  read(`${one}/tasks`, ({ views, name, user }) => views.shownTasks(name, user)),
  read(`${one}/tasks-config`, async ({ views, name, user }) =>
    Object.fromEntries((await views.shownTasks(name, user)).map(({ config }, task) => [`${name}-${task}`, config])),
  ),
  read(`${one}/tasks/:task/status`, async (call) => {
    const task = taskOf(call, 'No status found for task');
    return (await call.views.status(call.name, call.user)).tasks[task];
  }),
  read(`${one}/topics`, (call) => {
    checkTracking(call);
    const { herder, name, user } = call;
    const topics = [...(herder.parts.status.topics.get(name) ?? [])];
    return user.decide(() => ({ [name]: { topics: topics.filter((topic) => user.may('describe', topic)) } }));
  }),
  read(`${one}/offsets`, async ({ herder, views, name, user }) => {
    const config = views.config(name);
    const offsets = await herder.parts.worker.offsets(config);
    // A partition may be a URL with a password. A user who can change offsets must be able to send it back.
    const secrets = user.may('alter') ? undefined : await views.secretsOf(config, user);
    if (secrets === undefined) return { offsets };
    return JSON.parse(JSON.stringify({ offsets }), (_, value) =>
      typeof value === 'string' ? secrets.redact(value) : value,
    );
  }),
  { method: 'POST', path: '/connectors', hasBody: true, lead: create },
  {
    method: 'PUT',
    path: `${one}/config`,
    hasBody: true,
    lead: (call, leader) => store(call, leader, () => propertiesIn(call.body)),
  },
  {
    method: 'PATCH',
    path: `${one}/config`,
    hasBody: true,
    lead: (call, leader) => store(call, leader, () => propertiesIn(call.body, call.views.config(call.name))),
  },
  { method: 'DELETE', path: one, lead: remove },
  { method: 'PUT', path: `${one}/pause`, lead: (call, leader) => setTarget(call, leader, 'PAUSED') },
  { method: 'PUT', path: `${one}/resume`, lead: (call, leader) => setTarget(call, leader, 'STARTED') },
  { method: 'PUT', path: `${one}/stop`, lead: (call, leader) => setTarget(call, leader, 'STOPPED') },
  { method: 'POST', path: `${one}/restart`, lead: restart },
  { method: 'POST', path: `${one}/tasks/:task/restart`, lead: restartTask },
  { method: 'PUT', path: `${one}/topics/reset`, lead: resetTopics },
  {
    method: 'PATCH',
    path: `${one}/offsets`,
    hasBody: true,
    lead: (call, leader) => alterOffsets(call, leader, offsetsIn(call.body)),
  },
  { method: 'DELETE', path: `${one}/offsets`, lead: (call, leader) => alterOffsets(call, leader, 'reset') },
  ...repairEndpoints,
];

/** A read includes the changes that any worker has confirmed. */
function read(path: string, view: (call: Call) => unknown): Endpoint {
  const handle = async (call: Call): Promise<HttpResponse> => {
    const { runtime, configLog, statusLog } = call.herder.parts;
    await attempt(runtime.timers, catchUpMs, () => Promise.all([configLog.catchUp(), statusLog.catchUp()]));
    return jsonResponse(await view(call));
  };
  return { method: 'GET', path, handle };
}

async function list({ herder, views, query, user }: Call): Promise<unknown> {
  const names = [...herder.parts.config.connectors.keys()];
  const expand = query.getAll('expand');
  if (expand.length === 0) return names;
  const expanded = names.map(async (name) => {
    const [status, info] = await Promise.all([
      expand.includes('status') ? views.status(name, user) : undefined,
      expand.includes('info') ? views.info(name, user) : undefined,
    ]);
    return [name, { status, info }];
  });
  return Object.fromEntries(await Promise.all(expanded));
}

function create(call: Call, leader: Leader): Promise<HttpResponse> {
  const { name, properties, target } = newConnectorIn(call.body);
  const ifNew = (): Properties => {
    if (call.herder.parts.config.connectors.has(name)) throw new HttpError(409, `Connector ${name} already exists`);
    return properties;
  };
  return store({ ...call, name }, leader, ifNew, target);
}

async function store(
  call: Call,
  leader: Leader,
  configure: () => Properties,
  initial: TargetState = 'STARTED',
): Promise<HttpResponse> {
  const { herder, views, name, signal } = call;
  const { config, worker, url } = herder.parts;
  let isNew = false;
  await leader.change(name, signal, async () => {
    const given = withName(name, configure());
    const secrets = await views.secretsOf(config.connectors.get(name) ?? {}, call.user);
    const properties = secrets?.restore(given) ?? given;
    await checkConnector(worker, properties);
    isNew = !config.connectors.has(name);
    const target = isNew && config.targetOf(name) !== initial ? [configEntries.target(name, initial)] : [];
    return [...target, configEntries.connector(name, properties)];
  });
  await awaitEffect(call, leader);
  const response = jsonResponse(await views.info(name, call.user), isNew ? 201 : 200);
  const location = `${url}/connectors/${encodeURIComponent(name)}`;
  return isNew ? { ...response, headers: { ...response.headers, location } } : response;
}

/** Scripts expect that the tasks exist, or have stopped, when they send their next request. */
async function awaitEffect({ herder, name }: Call, leader: Leader): Promise<void> {
  const { runtime, changes, config } = herder.parts;
  const isDone = (): boolean => herder.isQuiet && (!config.connectors.has(name) || leader.hasDivided(name));
  await attempt(runtime.timers, effectMs, (signal) => changes.until(isDone, signal));
}

async function remove(call: Call, leader: Leader): Promise<HttpResponse> {
  const { herder, views, name, signal } = call;
  const { config, worker } = herder.parts;
  let properties: Properties = {};
  await leader.change(name, signal, () => {
    properties = views.config(name);
    return configEntries.deletion(name, config.tasksOf(name));
  });
  await Promise.all([worker.deleted(properties), awaitEffect(call, leader)]);
  return { status: 204, body: '' };
}

async function setTarget(call: Call, leader: Leader, target: TargetState): Promise<HttpResponse> {
  const { views, name, signal } = call;
  await leader.change(name, signal, () => {
    views.config(name, `Unknown connector ${name}`);
    return [configEntries.target(name, target)];
  });
  await awaitEffect(call, leader);
  return { status: target === 'STOPPED' ? 204 : 202, body: '' };
}

async function restart(call: Call, leader: Leader): Promise<HttpResponse> {
  const { views, name, query, signal } = call;
  const includeTasks = query.get('includeTasks')?.toLowerCase() === 'true';
  const onlyFailed = query.get('onlyFailed')?.toLowerCase() === 'true';
  views.config(name, `Unknown connector: ${name}`);
  const status = await views.status(name, call.user);
  await leader.change(name, signal, () => [configEntries.restart({ connector: name, includeTasks, onlyFailed })]);
  await awaitEffect(call, leader);
  if (!includeTasks && !onlyFailed) return { status: 204, body: '' };
  const planned = (view: StateView): StateView =>
    onlyFailed && !isFailing(view) ? view : { ...view, state: 'RESTARTING', trace: undefined, since: undefined };
  const tasks = includeTasks ? status.tasks.map(planned) : status.tasks;
  return jsonResponse({ ...status, connector: planned(status.connector), tasks }, 202);
}

async function restartTask(call: Call, leader: Leader): Promise<HttpResponse> {
  const { views, name, signal } = call;
  await leader.change(name, signal, () => {
    views.config(name, `Unknown connector: ${name}`);
    const task = taskOf(call, 'Unknown task:');
    return [configEntries.restart({ connector: name, includeTasks: false, onlyFailed: false, task })];
  });
  await awaitEffect(call, leader);
  return { status: 204, body: '' };
}

function taskOf({ herder, name, params: { task = '' } }: Call, problem: string): number {
  if (/^\d+$/.test(task) && Number(task) < herder.parts.config.tasksOf(name).configs.length) return Number(task);
  throw new HttpError(404, `${problem} ${name}-${task}`);
}

function checkTracking({ herder }: Call): void {
  if (!herder.parts.settings['topic.tracking.enable']) throw new HttpError(403, 'Topic tracking is disabled.');
}

async function resetTopics(call: Call): Promise<HttpResponse> {
  const { settings, status, statusLog } = call.herder.parts;
  checkTracking(call);
  if (!settings['topic.tracking.allow.reset']) throw new HttpError(403, 'Topic tracking reset is disabled.');
  await statusLog.catchUp();
  await statusLog.write(status.topicReset(call.name));
  return { status: 202, body: '' };
}

async function alterOffsets(call: Call, leader: Leader, offsets: ConnectorOffset[] | 'reset'): Promise<HttpResponse> {
  const { herder, views, name, signal } = call;
  const { config, changes, worker } = herder.parts;
  const isStopped = (): boolean => config.targetOf(name) === 'STOPPED';
  // A task that is still stopping would commit its offsets after the change.
  const isIdle = (): boolean => leader.hasDivided(name) && leader.isSettled(name);
  await changes.until(() => !isStopped() || isIdle() || herder.leader !== leader, signal);
  await leader.change(name, signal, async () => {
    const properties = views.config(name);
    if (!isStopped() || !isIdle() || config.tasksOf(name).configs.length > 0) {
      const rule = 'Connectors must be in the STOPPED state before their offsets can be modified.';
      throw new HttpError(400, `${rule} Send PUT /connectors/${name}/stop first.`);
    }
    await worker.alterOffsets(properties, offsets);
    return [];
  });
  const done = offsets === 'reset' ? 'reset' : 'altered';
  return jsonResponse({ message: `The offsets for this connector have been ${done} successfully` });
}
