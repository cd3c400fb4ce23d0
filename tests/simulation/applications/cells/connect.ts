import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ESTree, parseSync } from 'rolldown/utils';
import { type Component, rules } from '../rules.ts';

const sources = join(import.meta.dirname, '../../../../services/connect/src');
/** The worker implements these, so only a method that takes a function leads to a plugin's code. */
const ofWorker = /^(\w+Context|TaskClock|TaskTimer|Warnings|SourceRepairs)\./;

/** Reads the functions and methods of all types in the files that `naru/connect` exports from `api/`. */
function surface(): string[] {
  const files = readFileSync(join(sources, 'index.ts'), 'utf8').match(/api\/[\w-]+\.ts/g) ?? [];
  const functionsIn = (node: ESTree.Node | null, path: string): string[] => {
    if (typeof node !== 'object' || node === null || node.type === 'FunctionDeclaration') return [];
    const named = 'key' in node ? node.key : /^TS(Interface|TypeAlias)/.test(node.type) && 'id' in node && node.id;
    const name = named && named.type === 'Identifier' ? `${path}${path && '.'}${named.name}` : path;
    const inner = Object.values(node).flatMap((child) => functionsIn(child, name));
    if (node.type === 'TSMethodSignature' && ofWorker.test(name)) return inner;
    return node.type === 'TSMethodSignature' || node.type === 'TSFunctionType' ? [name] : inner;
  };
  return files.flatMap((file) => functionsIn(parseSync(file, readFileSync(join(sources, file), 'utf8')).program, ''));
}

const everyRule = (reason: string) => Object.fromEntries(Object.keys(rules).map((rule) => [rule, reason]));
const ofConnector = 'The position belongs to the source or the sink';

export const connect: Component = {
  kinds: ['source', 'sink'],
  surface,
  entryPoints: {
    source: {
      members: ['SourceDefinition.read', 'SourceContext.offsets.onCommitted', 'SourceRecord.onWritten'],
      exempt: {
        retry: 'A source receives no records. After an error, it reads from its stored offsets',
        start: 'Only the source knows its start, which it can yield as a position',
      },
    },
    sink: {
      members: [
        'SinkDefinition.start',
        ...['put', 'flush', 'idle', 'open', 'close', 'stop'].map((name) => `SinkTask.${name}`),
      ],
      exempt: {},
    },
    transform: {
      members: ['Transform', 'Predicate', 'TransformPlugin.create', 'PredicatePlugin.create'],
      exempt: { start: ofConnector, slowness: 'Transforms are synchronous, so a slow one is a matter of the timers' },
    },
    converter: {
      members: ['ConverterPlugin.create', 'Converter.fromConnect', 'Converter.toConnect', 'Converter.reportLosses'],
      exempt: { start: ofConnector },
    },
    configuration: {
      members: [
        ...['Configurable.validate', 'ConnectorDefinition.tasks', 'ConnectorDefinition.leftBehind', 'BuiltIn.load'],
        ...['SinkDefinition.forgetOffsets', 'SourceDefinition.supportsExactlyOnce'],
      ],
      exempt: everyRule('It runs without records, and its error fails the request or the start that has called it'),
    },
    timer: {
      members: ['TaskClock.after'],
      exempt: everyRule("It has no records, and an error of its callback is uncaught, as with Node's timers"),
    },
  },
};
