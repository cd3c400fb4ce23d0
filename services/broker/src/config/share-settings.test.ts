import { expect, test } from 'vitest';
import { parseShareReset } from '../groups/share/share-settings.ts';
import { emptyImage } from '../metadata/metadata-image.ts';
import { shareSettingsReader } from '../requests/admin/group-configs.ts';
import { resourceConfigError } from '../requests/admin/resource-configs.ts';
import { toleratedSettings } from '../requests/admin/tolerated-settings.ts';
import { parseBrokerConfig } from './broker-config.ts';

const broker = parseBrokerConfig({ 'broker.id': 1 });

test.each(['many', '', '1', '99999999999'])(
  'a broker still starts with the delivery limit %j, and says so',
  (value) => {
    const config = parseBrokerConfig({ 'broker.id': 1, 'group.share.delivery.count.limit': value });
    expect(config['group.share.delivery.count.limit']).toBe(5);
    expect(config.remarks).toEqual([expect.stringMatching(/group.share.delivery.count.limit.*the default is used$/)]);
  },
);

test('values that release 0.3.0 stored are loaded within the limits, and only a strict broker rejects them', () => {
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
  const strict = { ...broker, 'group.share.strict.settings.enable': true };
  for (const entry of stored) expect(resourceConfigError(group, new Map([entry]), strict)?.message).toContain(entry[0]);
  expect(resourceConfigError(group, stored, broker)).toBeUndefined();
  expect([...toleratedSettings(group, stored, broker).keys()]).toEqual([...stored.keys()]);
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
