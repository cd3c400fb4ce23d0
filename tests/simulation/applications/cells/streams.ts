import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ESTree, parseSync } from 'rolldown/utils';
import type { Component } from '../rules.ts';

const sources = join(import.meta.dirname, '../../../../services/streams/src');

/** Finds the members of exported classes and interfaces that have parameters, or whose type is a function. */
function surface(): string[] {
  const exported = new Set(readFileSync(join(sources, 'index.ts'), 'utf8').match(/\w+/g));
  const texts = globSync('**/*.ts', { cwd: sources, exclude: ['**/*.test.ts'] }).map((file) =>
    readFileSync(join(sources, file), 'utf8'),
  );
  const aliases = texts.flatMap((text) => text.match(/(?<=^export type )\w+(?=[^;]*=>)/gm) ?? []);
  const isCode = new RegExp(`\\([^)]|=>|\\b(${aliases.join('|')})\\b`);
  return texts.flatMap((text) =>
    parseSync('source.ts', text).program.body.flatMap((node) => {
      const type = (node as ESTree.ExportNamedDeclaration).declaration;
      if (type?.type !== 'ClassDeclaration' && type?.type !== 'TSInterfaceDeclaration') return [];
      if (!exported.has(type.id?.name ?? '') || /Error$/.test(type.id?.name ?? '')) return [];
      const members: readonly (ESTree.ClassElement | ESTree.TSSignature)[] = type.body.body;
      return members.flatMap((member, index) => {
        if (!('key' in member) || member.key.type !== 'Identifier' || member.key.name === 'constructor') return [];
        const comment = text.slice(members[index - 1]?.end ?? type.start, member.start);
        const body = member.type === 'MethodDefinition' ? member.value.body : undefined;
        const takesCode = isCode.test(text.slice(member.start, body?.start ?? member.end));
        return takesCode && !comment.includes('@internal') ? [`${type.id?.name}.${member.key.name}`] : [];
      });
    }),
  );
}

const membersOf = (types: Readonly<Record<string, string>>): string[] =>
  Object.entries(types).flatMap(([type, names]) => names.split(' ').map((name) => `${type}.${name}`));

const aggregations = 'count reduce aggregate';
const ofBoth = 'filter filterNot mapValues groupBy join leftJoin outerJoin';
const withinCall = 'a handler runs within the call of the function that has failed';
const withoutGroup = 'the driver has no group, offsets or event loop of its own';

export const streams: Component = {
  kinds: ['streams', 'stores'],
  surface,
  entryPoints: {
    'Streams functions': {
      members: membersOf({
        KStream: `${ofBoth} map flatMap flatMapValues selectKey peek forEach print branch merge`,
        KTable: `${ofBoth} toStream`,
        ReadOptions: 'timestamp',
        SinkOptions: 'topic partitioner',
        Produced: 'partitioner',
        ForeignKeyJoined: 'foreignKey otherPartitioner',
        GlobalJoined: 'foreignKey',
      }),
      exempt: {},
    },
    'Streams serdes': {
      members: membersOf({
        AsyncSerializer: 'serialize',
        AsyncDeserializer: 'deserialize',
        StreamsBuilder: 'stream build',
        KStream: 'repartition through groupByKey to',
        Topology: 'addSource addSink copartition',
      }),
      exempt: {},
    },
    'Streams processors': {
      members: membersOf({
        Processor: 'process',
        ProcessorContext: 'forward store schedule drop',
        KStream: 'process processValues',
        StreamsBuilder: 'addGlobalStore',
        Topology: 'addProcessor addGlobalStore',
      }),
      exempt: {},
    },
    'Streams stores': {
      members: membersOf({
        StoreDefinition: 'open',
        TableStore: 'get row put',
        KeyValueStore: 'put putIfAbsent delete range',
        WindowStore: 'fetch fetchAll',
        SessionStore: 'findSessions endedIn',
        VersionedStore: 'get row put delete',
        StoreView: 'get row range all fetch page',
        Streams: 'store metadataForKey queryHandler',
        StreamsBuilder: 'table globalTable addStateStore',
        Topology: 'addStateStore connectProcessorAndStateStores',
        KStream: 'toTable',
        KTable: 'suppress',
        KGroupedStream: `${aggregations} windowedBy cogroup`,
        TimeWindowedKStream: aggregations,
        SessionWindowedKStream: aggregations,
        KGroupedTable: aggregations,
        CogroupedKStream: 'cogroup aggregate windowedBy',
        WindowedCogroupedKStream: 'aggregate',
        SessionMerger: 'merge',
        SessionAggregators: 'add',
        RowAggregators: 'add subtract',
      }),
      exempt: {},
    },
    'Streams handlers': {
      members: membersOf({
        ErrorHandlers: 'onDeserializationError onProcessingError onProductionError',
        StreamsOptions: 'onError',
        QueryHandlerOptions: 'onError',
        Streams: 'on off close',
      }),
      exempt: { start: 'a handler reads no topic', slowness: withinCall, timers: withinCall },
    },
    TopologyTestDriver: {
      members: membersOf({
        TopologyTestDriver: 'createInputTopic createOutputTopic advanceWallClockTime getStore',
        TestInputTopic: 'pipeInput',
        TestRecord: 'headers',
      }),
      exempt: {
        retry: 'the driver throws the error instead of repeating a record',
        progress: withoutGroup,
        start: withoutGroup,
        slowness: withoutGroup,
        timers: withoutGroup,
      },
    },
  },
};
