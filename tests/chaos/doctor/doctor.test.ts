import { spawnSync } from 'node:child_process';
import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import type { Finding } from '../../../services/cli/src/doctor/finding.ts';
import { runTool } from '../../harness/processes.ts';
import type { Fault, FaultContext } from '../faults/fault.ts';
import { type Host, missing, probeHost } from '../run/host.ts';
import { allFaults, type Diagnosis, diagnosisOf, type Injury } from './diagnoses.ts';
import { cellOf, openStage, type Stage } from './stage.ts';

const patiently = { timeout: 120_000, interval: 1_000 };
const timeout = 400_000;
/** A container often lacks the capability to raise a hard limit. */
const canRaiseLimits = spawnSync('prlimit', ['--nofile=256', 'prlimit', '--nofile=200000', 'true']).status === 0;

let host: Host;

beforeAll(async () => {
  // Builds the bundle once, instead of in six nodes at a time.
  await runTool('naru', ['help']);
  host = probeHost(undefined);
  return () => host.close();
}, timeout);

/** The real disks, memory and limits of the machine that runs the test cannot be repaired. */
function isProblem({ severity, what }: Finding): boolean {
  if (/may open \d+ files/.test(what)) return canRaiseLimits && what.includes('open 256 ');
  return severity !== 'note' && !/^syncs on the disk|is nearly full|swapped out/.test(what);
}

/** Runs a fault until it first waits, and leaves it in force. */
async function inject(fault: Fault, { causes, isComplete }: Diagnosis, base: FaultContext): Promise<Injury> {
  const held = new Error('the fault is in force');
  const notes: string[] = [];
  const own: Partial<FaultContext> = {
    ...(await base.targets()),
    note: (text) => notes.push(text),
    sleep: (ms) => (causes && (isComplete?.(base) ?? true) ? Promise.reject(held) : base.sleep(ms)),
  };
  // A copy would call the getter `members`, which throws without a group.
  const context: FaultContext = Object.assign(Object.create(base), own);
  using cuts = vi.spyOn(base.cluster.network, 'cut');
  using delays = vi.spyOn(base.cluster.network, 'delay');
  await fault.run(context).catch((error) => error === held || Promise.reject(error));
  const links = [...cuts.mock.calls, ...delays.mock.calls].map(([from, to]) => [from, to] as const);
  return { context, links, victims: notes.join().match(/(?:broker|coordinator)-\d/g) ?? [] };
}

/** Returns the findings that name the causes. */
async function diagnose(stage: Stage, { causes, needsChanges, byHand }: Diagnosis, injury: Injury): Promise<Finding[]> {
  if (causes === undefined) return [];
  const { cluster, topic } = injury.context;
  const patterns = causes(injury).map((cause) => new RegExp(cause));
  expect(patterns).not.toEqual([]);
  const replicas = [1, 2, 3];
  return vi.waitFor(async () => {
    // The fault may make the change fail.
    if (needsChanges) cluster.reassign(topic, 2, replicas.reverse()).catch(() => {});
    const findings = await stage.examine();
    const advised = findings.filter(({ remedy }) => byHand?.advice.test(remedy) ?? true);
    return patterns.map(
      (pattern) =>
        advised.find(({ what }) => pattern.test(what)) ?? expect.fail(`no ${pattern} in ${JSON.stringify(findings)}`),
    );
  }, patiently);
}

async function cure(stage: Stage): Promise<void> {
  const followed = new Set<string>();
  const failures: unknown[] = [];
  await vi.waitFor(async () => {
    const problems = (await stage.examine()).filter(isProblem);
    const commands = new Set(problems.flatMap(({ command }) => (command && !followed.has(command) ? command : [])));
    for (const command of commands) followed.add(command);
    await Promise.all([...commands].map((command) => stage.follow(command).catch((error) => failures.push(error))));
    if (failures.length === 0 && problems.length > 0) expect.fail(problems.map(({ what }) => what).join('\n'));
  }, patiently);
  expect(failures).toEqual([]);
  // The observer and the producer confirm the doctor's verdict.
  const { cluster, topic, partitions, awaitProgress } = stage.context;
  expect(cluster.nodes.filter(({ isUp }) => !isUp).map(({ name }) => name)).toEqual([]);
  await vi.waitUntil(() => cluster.view.isFull(topic, partitions, 3), patiently);
  await awaitProgress();
}

const setupOf = (fault: Fault): unknown => JSON.parse(JSON.stringify(cellOf(fault)));
const groups = Map.groupBy(allFaults, (fault) =>
  allFaults.findIndex((first) => isDeepStrictEqual(setupOf(first), setupOf(fault))),
);

describe.for([...groups.values()].map((faults) => ({ faults })))('cluster %$', ({ faults }) => {
  let stage: Stage | undefined;

  afterAll(async () => {
    if (stage !== undefined) expect(await stage.finish()).toEqual([]);
  }, timeout);

  for (const fault of faults) {
    test(`the doctor's advice ends ${fault.name}`, { timeout }, async ({ skip, annotate }) => {
      const cell = cellOf(fault);
      skip(missing(cell, host) !== undefined, missing(cell, host));
      const diagnosis = diagnosisOf(fault) ?? expect.fail('add this fault to diagnoses.ts');
      stage ??= await openStage(cell, host);
      try {
        const injury = await inject(fault, diagnosis, stage.context);
        for (const { what } of await diagnose(stage, diagnosis, injury)) await annotate(what);
        await diagnosis.byHand?.repair(injury);
        await cure(stage);
      } catch (error) {
        await annotate(`${error}; the logs are in ${stage.context.cluster.directory}`);
        await stage.abandon();
        stage = undefined;
        throw error;
      }
    });
  }
});
