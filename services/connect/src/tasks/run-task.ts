import { Client, type ClientLogger } from '@naru/client';
import { Lifetime, ReturnedGeneratorError } from '@naru/client/internal';
import { taskPlan } from '../plugins/inspection.ts';
import type { Secrets } from '../plugins/secrets.ts';
import { TaskGaps } from '../repairs/task-gaps.ts';
import { taskWarnings } from '../repairs/task-warnings.ts';
import type { Environment } from '../worker/environment.ts';
import { Control } from './control.ts';
import { runSink } from './sink-task.ts';
import { runSource } from './source-task.ts';
import {
  FinalError,
  isRetriable,
  RecordFailure,
  type TaskFailure,
  type TaskHost,
  type TaskRun,
  type TaskScope,
  type TaskSpec,
} from './task.ts';
import { taskClock } from './task-clock.ts';

export interface LocalRun extends TaskRun {
  /** Returns a copy of an error without the secrets of this task. */
  redact(error: unknown): Error;
}

/** Runs a task once in the calling thread. */
export function runTask(spec: TaskSpec, host: TaskHost, environment: Environment): LocalRun {
  const { runtime, settings, connection } = environment;
  const lifetime = new Lifetime(runtime.timers);
  const control = new Control(lifetime, runtime.timers, settings['task.shutdown.graceful.timeout.ms'], (error) =>
    host.log('info', { err: secrets.error(error) }, 'a call failed while the task was ending'),
  );
  const topics = new Set<string>();
  let { secrets } = environment;
  let client: Client | undefined;

  const work = async (): Promise<void> => {
    const planned = await taskPlan(spec.config, spec.task, environment);
    if (lifetime.isClosing) return;
    const { plan } = planned;
    secrets = planned.secrets;
    const log = secrets.logger(loggerOf(host));
    if (plan.ignored.length > 0) log.warn({ settings: plan.ignored }, 'these settings are unknown or have no effect');
    client = new Client({ ...connection, runtime, logger: log });
    const { connector, task, taskCount, counters } = spec;
    const { config, properties } = plan;
    const signal = lifetime.aborted;
    const clock = taskClock(runtime, signal);
    const gauge = gaugeSetter(host);
    const parts = { spec, host, control, lifetime, environment, secrets, log };
    const gaps = new TaskGaps(parts, plan.type === 'sink');
    const warnings = taskWarnings(parts, gaps);
    const scope: Omit<TaskScope, 'plan'> = {
      ...parts,
      client,
      storeGaps: gaps.stored,
      context: { config, properties, connector, task, taskCount, signal, clock, log, client, gauge, warnings },
      count: (index, amount = 1) => {
        counters[index] = (counters[index] as number) + amount;
      },
      useTopic: (topic) => {
        if (topics.has(topic)) return;
        topics.add(topic);
        host.onTopic(topic);
      },
    };
    await (plan.type === 'sink' ? runSink({ ...scope, plan }) : runSource({ ...scope, plan })).finally(gaps.stored);
  };

  const run = async (): Promise<TaskFailure | undefined> => {
    const finished = work()
      .catch((error) => control.fail(error))
      .then(() => {
        control.stop();
        lifetime.abort();
        return client?.close({ timeoutMs: settings['task.shutdown.graceful.timeout.ms'] });
      })
      .catch(() => {});
    if (await Promise.race([finished.then(() => false), lifetime.expired.then(() => true)])) {
      host.log('warn', {}, 'the task has not stopped within task.shutdown.graceful.timeout.ms and is abandoned');
      client?.close({ timeoutMs: 0 }).catch(() => {});
    }
    lifetime.end();
    return control.failure && failureOf(control.failure.error, secrets);
  };

  return {
    ended: run(),
    redact: (error) => secrets.error(error),
    command: (command) => {
      if (command === 'stop') control.stop();
      else if (command === 'resetTopics') topics.clear();
      else control.setPaused(command === 'pause');
    },
  };
}

function failureOf(error: unknown, secrets: Secrets): TaskFailure {
  const isFinal = error instanceof FinalError || error instanceof ReturnedGeneratorError;
  const restart = isFinal ? 'never' : isRetriable(error) ? 'always' : 'limited';
  return { error: secrets.error(error), restart, isOfRecord: error instanceof RecordFailure };
}

function loggerOf(host: TaskHost): ClientLogger {
  const at = (level: keyof ClientLogger) => (fields: object, message: string) => host.log(level, fields, message);
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}

function gaugeSetter(host: TaskHost): (name: string, value: number) => void {
  const values = new Map<string, number>();
  return (name, value) => {
    if (values.get(name) === value) return;
    if (!/^\w+$/.test(name)) throw new TypeError(`'${name}' is not the name of a gauge: use letters, digits and '_'`);
    values.set(name, value);
    host.onGauge(name, Number(value));
  };
}
