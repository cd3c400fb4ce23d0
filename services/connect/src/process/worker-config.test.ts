import { expect, it } from 'vitest';
import type { Properties } from '../api/plugin.ts';
import { type Mode, parseWorkerConfig } from './worker-config.ts';

const parse = (properties: Properties, mode?: Mode) => parseWorkerConfig(properties, properties, mode);
const file = { 'offset.storage.file.filename': 'offsets' };
const group = {
  'group.id': 'g',
  'config.storage.topic': 'c',
  'offset.storage.topic': 'o',
  'status.storage.topic': 's',
};

it('takes the mode from the command, or else from the settings', () => {
  expect(parse(file).groupId).toBeUndefined();
  expect(parse({ ...file, ...group }).groupId).toBe('g');
  expect(parse({ ...file, ...group }, 'standalone').groupId).toBeUndefined();
  expect(() => parse(file, 'distributed')).toThrow("'group.id' is missing");
});

it('reports all invalid settings at once, including protection that would be ignored', () => {
  const invalid = {
    'session.timeout.ms': 'x',
    'status.storage.topic': 'c',
    'rest.extension.classes': 'A',
    listeners: '80',
  };
  expect(() => parse({ ...group, ...invalid })).toThrow(new RegExp(Object.keys(invalid).join('.*'), 's'));
});

it('names the settings that have no effect', () => {
  const { remarks } = parse({ ...file, 'producer.acks': '1', 'plugin.discovery': 'only_scan', 'key.convertor': 'A' });
  expect(remarks).toEqual([expect.stringContaining('plugin.discovery'), expect.stringContaining("'key.converter'?")]);
});
