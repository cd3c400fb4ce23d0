// A sample of `npm run sim:damage -- --role store --match :`.
import { keyLayouts } from '@naru/broker/backup';
import { expect, test } from 'vitest';
import { DamageCases } from './play.ts';
import { lossesByKind } from './store-losses.ts';

test('the sweep has cases for every kind of object in the store', () => {
  expect(Object.keys(lossesByKind)).toEqual(Object.keys(keyLayouts));
});

test('records stay readable and restorable without any marker, point, manifest or page', {
  timeout: 120_000,
}, async () => {
  const path = 'all:marker,all:point,all:manifest,all:page';
  const report = await new DamageCases().play({ role: 'store', outage: 'killed', order: 'last', damage: 'cut', path });
  expect(report.failure).toBeUndefined();
});
