import { expect, test } from 'vitest';
import { isConsoleEnabled } from './console-view.ts';

const open = { access: undefined, listenerTls: new Map(), logins: new Map() };
const secured = { ...open, access: { superUsers: new Set<string>(), allowsWithoutAcls: false } };

test.each([
  [undefined, '127.0.0.1', open, true],
  [undefined, '0.0.0.0', open, false],
  [undefined, '', open, false],
  [true, '0.0.0.0', open, true],
  [false, '127.0.0.1', open, false],
  [undefined, '127.0.0.1', secured, false],
  [true, '127.0.0.1', secured, true],
])(
  'with console.enable=%s on %j and the protection %j the port serves the console: %s',
  (enable, host, protection, expected) => {
    expect(isConsoleEnabled({ 'console.enable': enable, 'metrics.host': host, ...protection })).toBe(expected);
  },
);
