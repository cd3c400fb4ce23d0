import { expect, test } from 'vitest';
import { parseShareReset } from '../groups/share/share-settings.ts';
import { emptyImage } from '../metadata/metadata-image.ts';
import { shareSettingsReader } from '../requests/admin/group-configs.ts';
import { resourceConfigError } from '../requests/admin/resource-configs.ts';
import { parseBrokerConfig } from './broker-config.ts';

const broker = parseBrokerConfig({ 'broker.id': 1 });

test.each(['group.share.delivery.count.limit', 'backup.spread.max.ms', 'log.local.retention.ms'])(
  'a broker does not start with an invalid value of %s',
  (name) => expect(() => parseBrokerConfig({ 'broker.id': 1, [name]: 'many' })).toThrow(/'many'|"many"/),
);

test.each([true, false])(
  'a file of 0.9.1 with group.share.strict.settings.enable=%s still starts a broker',
  (value) => {
    const { remarks } = parseBrokerConfig({ 'broker.id': 1, 'group.share.strict.settings.enable': value });
    expect(remarks).toEqual([expect.stringContaining('without effect: group.share.strict.settings.enable')]);
  },
);

test('values that an earlier release has stored are loaded within the limits, but cannot be set', () => {
  const stored = new Map([
    ['share.record.lock.duration.ms', '1000'],
    ['share.partition.max.record.locks', '50000'],
    ['share.auto.offset.reset', 'by_duration:P1Y'],
    ['errors.deadletterqueue.topic.name', '__consumer_offsets'],
  ]);
  const metadata = { image: { ...emptyImage, resourceConfigs: new Map([['group:g', stored]]) } };
  const settingsOf = shareSettingsReader(metadata, broker);
  expect(settingsOf('g')).toMatchObject({ lockDurationMs: 15_000, locksMax: 4_000, reset: { kind: 'earliest' } });
  expect(settingsOf('g')).toBe(settingsOf('g'));
  const group = { type: 'group', name: 'g' };
  for (const entry of stored) expect(resourceConfigError(group, new Map([entry]), broker)?.message).toContain(entry[0]);
  metadata.image.resourceConfigs = new Map([['group:g', new Map([['share.renew.acknowledge.enable', 'FALSE']])]]);
  expect(settingsOf('g')).toMatchObject({ lockDurationMs: 30_000, canRenew: false, deadLetterTopic: undefined });
});

test('by_duration takes days, hours, minutes and seconds', () => {
  expect(parseShareReset('by_duration:P1DT2H3M4.5S')).toEqual({ kind: 'by-duration', durationMs: 93_784_500 });
  for (const text of ['', 'P', 'PT', 'P1DT', 'P1M', '-PT1H'])
    expect(parseShareReset(`by_duration:${text}`)).toBeUndefined();
});

test('members send heartbeats within a session timeout that is shorter than their interval', () => {
  const config = parseBrokerConfig({ 'broker.id': 1, 'group.share.session.timeout.ms': 3_000 });
  expect(shareSettingsReader({ image: emptyImage }, config)('g').heartbeatIntervalMs).toBe(1_500);
});
