import type { Component } from '../rules.ts';
import { fixes } from './developer.ts';
import { events } from './history.ts';
import { readers } from './readers.ts';
import { streamsChoices } from './streams.ts';
import { observableHandler, outputs, troubles } from './work.ts';

/** These programs use the entry points of the other components. */
export const plain: Component = {
  kinds: ['plain-loop', 'plain-handler', 'plain-streams'],
  surface: () => [],
  entryPoints: {},
};

export const plainChoices: readonly string[] = [
  ...[readers, fixes, streamsChoices].flatMap(Object.keys),
  ...[events, troubles, outputs].flat(),
  observableHandler,
  'a worker',
];
