import { HttpError, type HttpResponse, jsonResponse } from '@naru/http';
import type { Leader } from '../herder/leader.ts';
import { configEntries } from '../storage/config-state.ts';
import { isObject } from '../storage/state-log.ts';
import type { SourceTable } from '../worker/worker.ts';
import type { Call, Endpoint } from './dispatch.ts';

export const repairEndpoints: readonly Endpoint[] = [
  { method: 'POST', path: '/connectors/:name/repair', hasBody: true, lead: repair },
  { method: 'DELETE', path: '/connectors/:name/warnings/:id', lead: dismiss },
];

const listedMax = 20;

/** The request is stored first, so it also reaches a connector that is paused, stopped or moving to another worker. */
async function repair(call: Call, leader: Leader): Promise<HttpResponse> {
  const { herder, views, name, signal } = call;
  const { worker, config } = herder.parts;
  const names = tablesIn(call.body);
  const { type, repairsTables, subscription } = await worker.describe(views.config(name));
  if (type === 'source' && !repairsTables)
    throw new HttpError(400, `Connector ${name} does not read tables, so it has nothing to repair`);
  const all = (await Promise.all([...config.connectors.keys()].map((one) => worker.tables(one)))).flat();
  const isRead = (topic: string): boolean =>
    subscription instanceof RegExp ? subscription.test(topic) : subscription.includes(topic);
  const known = all.filter(({ connector, topic }) => (type === 'source' ? connector === name : topic && isRead(topic)));
  const chosen =
    names.length === 0 ? known.filter(({ isGone }) => !isGone) : names.flatMap((one) => named(known, one, name));
  if (type === 'sink' && chosen.length === 0) throw unknownTable(known, 'to repair', name);
  for (const table of chosen) checkSoleWriter(table, all);

  const sources = type === 'source' ? [name] : [...new Set(chosen.map(({ connector }) => connector))];
  const repairs = sources.map((connector) => ({
    connector,
    tables: [...new Set(chosen.filter((one) => one.connector === connector).map(({ table }) => table))],
  }));
  for (const { connector, tables } of repairs) {
    await leader.change(connector, signal, async () => {
      await worker.notes(connector).request(tables.length > 0 ? tables : [''], type === 'source' && names.length === 0);
      return [configEntries.restart({ connector, includeTasks: true, onlyFailed: false })];
    });
  }
  return jsonResponse({ repairs }, 202);
}

/** A misspelt field must not stand for all tables. */
function tablesIn(body: unknown): string[] {
  const { tables = [], ...others } = isObject(body) ? body : { tables: null };
  if (Array.isArray(tables) && tables.every((one) => typeof one === 'string') && Object.keys(others).length === 0)
    return tables;
  throw new HttpError(400, 'The body must have the form {"tables":["SCHEMA.TABLE"]}, or be {} for all tables');
}

function named(known: readonly SourceTable[], name: string, connector: string): SourceTable[] {
  const found = known.filter(({ table, topic }) => table === name || topic === name);
  if (found.length === 0) throw unknownTable(known, name, connector);
  return found;
}

function unknownTable(known: readonly SourceTable[], name: string, connector: string): HttpError {
  const tables = known.slice(0, listedMax).map(({ table }) => table);
  const has = tables.length === 0 ? '' : ` It has ${tables.join(', ')}${known.length > listedMax ? ' and more' : ''}.`;
  const fix = 'If the source connector runs on other workers, name that connector and one of its workers.';
  return new HttpError(404, `Connector ${connector} has no table or topic ${name}.${has} ${fix}`);
}

function checkSoleWriter({ connector, topic }: SourceTable, all: readonly SourceTable[]): void {
  const other = all.find((one) => topic && one.topic === topic && one.connector !== connector && !one.isGone);
  if (other === undefined) return;
  const problem = `Connectors ${connector} and ${other.connector} both write ${topic}`;
  throw new HttpError(400, `${problem}, so a repair would delete the rows of one of them. Give each its own topic.`);
}

async function dismiss({ herder, views, name, params: { id = '' } }: Call): Promise<HttpResponse> {
  views.config(name);
  if (await herder.parts.worker.notes(name).dismiss(id)) return { status: 204, body: '' };
  throw new HttpError(404, `Connector ${name} has no warning ${id}`);
}
