// An operator who reads only the status of the connectors, and does exactly what it says.
import { setTimeout as delay } from 'node:timers/promises';
import { runTool } from '../../harness/processes.ts';
import type { ConnectorStatus } from '../harness/worker-process.ts';
import { readTables } from './catalog.ts';
import { type Copy, pulse, type Role, roles } from './copy.ts';

interface Step {
  readonly kind: 'sql' | 'setting' | 'command' | 'manual';
  readonly text: string;
}

/** A warning, or the state of a task that is not running normally. */
interface Report {
  readonly role: Role;
  readonly message: string;
  readonly steps: readonly Step[];
}

/** `silent`: a table differs, and no status says so. `unrepaired`: the printed steps were missing or did not help. */
export class CopyFailure extends Error {
  readonly kind: 'silent' | 'unrepaired';

  constructor(kind: CopyFailure['kind'], lines: readonly string[]) {
    super(lines.join('\n'));
    this.kind = kind;
  }
}

/** A report that ends by itself within this time needs no operator. */
const graceMs = 4_000;
/** How long a copy may stay wrong while nothing new happens. */
const defaultPatienceMs = Number(process.env.NARU_LIVES_PATIENCE_MS ?? 30_000);
const extensionsMax = 10;
/** A second migration can ask for the same steps again. */
const runsMax = 2;

function stepsIn(trace: string): Step[] {
  return [...trace.matchAll(/`(naru [^`]+)`|`(?:set )?([a-z.]+=[^`]+)`|`([A-Z]{4,} [^`]+)`/g)].map(
    ([, command, setting, sql]) => ({
      kind: command ? 'command' : setting ? 'setting' : 'sql',
      text: String(command ?? setting ?? sql),
    }),
  );
}

async function reportsOf(copy: Copy, role: Role): Promise<Report[]> {
  type Status = ConnectorStatus & { readonly warnings?: readonly Omit<Report, 'role'>[] };
  const status: Status | undefined = await copy.site.worker.status(copy.connector(role));
  if (!status?.tasks.length) return [{ role, message: 'the connector has no tasks', steps: [] }];
  const errors = status.tasks
    .filter(({ state, trace }) => state !== 'RUNNING' || trace)
    .map(({ state, trace = state }) => ({ message: trace.replace(/\n\s+at .*/g, ''), steps: stepsIn(trace) }));
  return [...errors, ...(status.warnings ?? [])].map(({ message, steps }) => ({ role, message, steps }));
}

function describe({ role, message, steps }: Report): string {
  return `${role}: ${message} [${steps.map(({ text }) => text).join('; ')}]`;
}

async function perform(copy: Copy, role: Role, { kind, text }: Step): Promise<void> {
  if (kind === 'sql') await (role === 'sink' ? copy.target.query(text) : copy.run(text));
  if (kind === 'setting') await copy.configure(role, Object.fromEntries([text.split(/=(.*)/)]));
  if (kind !== 'command') return;
  const words = [...text.matchAll(/'([^']*)'|\S+/g)].map(([word, quoted]) => quoted ?? word);
  const { status, stderr } = await runTool('naru', words.slice(1));
  if (status !== 0) throw new Error(stderr);
}

async function follow(copy: Copy, report: Report): Promise<void> {
  copy.journal.push(`-- The operator follows ${describe(report)}`);
  try {
    for (const step of report.steps) await perform(copy, report.role, step);
  } catch (error) {
    throw new CopyFailure('unrepaired', [describe(report), `a step has failed: ${error}`]);
  }
}

/** Advice, such as about the server's settings or the copy of a dropped table, may remain. It excuses no difference. */
function isAdvice({ steps }: Report): boolean {
  return steps.length > 0 && steps.every(({ kind, text }) => kind === 'manual' || text.includes(' --dismiss '));
}

/** Waits until the copy is equal and the status agrees. Returns the reports whose steps the operator had to run. */
export async function settle(copy: Copy, patienceMs = defaultPatienceMs): Promise<string[]> {
  await copy.run(`UPDATE ${pulse} SET beat = beat + 1`);
  const followed: string[] = [];
  const plans = new Map<string, { dueMs: number; runs: number }>();
  const tables = await readTables(await copy.session());
  let unequal = tables.filter(({ name }) => name === pulse);
  /** What was wrong each time that the patience ended. A busy site gets more time as long as that changes. */
  const states: string[] = [];
  let endMs = performance.now() + patienceMs;
  for (let pauseMs = 500; ; pauseMs = Math.min(2 * pauseMs, 2_000)) {
    await delay(pauseMs);
    const reports = await allReports(copy);
    const isSourceBusy = reports.some(({ role }) => role === 'capture');
    for (const report of reports.filter(({ steps }) => steps.length > 0)) {
      const id = [report.role, ...report.steps.map(({ text }) => text)].join();
      const plan = plans.get(id) ?? { dueMs: performance.now() + graceMs, runs: 0 };
      plans.set(id, plan);
      // The source's own repair usually ends the warning of the sink.
      if (report.role === 'sink' && isSourceBusy) plan.dueMs = Math.max(plan.dueMs, performance.now() + graceMs);
      if (performance.now() < plan.dueMs || plan.runs === runsMax) continue;
      await follow(copy, report);
      followed.push(describe(report));
      plans.set(id, { dueMs: performance.now() + patienceMs, runs: plan.runs + 1 });
      endMs = performance.now() + patienceMs;
    }
    const isOver = performance.now() >= endMs;
    if (!isOver && (reports.length > 0 || (await copy.differences(unequal)).size > 0)) continue;
    const differences = await copy.differences(tables);
    if (reports.length + differences.size === 0) return followed;
    unequal = [...differences.keys()];
    if (!isOver) continue;
    const lines = [...reports.map(describe), ...[...differences].map(([table, text]) => `${table.name}: ${text}`)];
    if (states.includes(lines.join()) || states.push(lines.join()) > extensionsMax)
      throw new CopyFailure(reports.length === 0 ? 'silent' : 'unrepaired', lines);
    endMs = performance.now() + patienceMs;
  }
}

async function allReports(copy: Copy): Promise<Report[]> {
  return (await Promise.all(roles.map((role) => reportsOf(copy, role)))).flat().filter((one) => !isAdvice(one));
}
