import { expect, test } from 'vitest';
import { DeclarationFile, type Origin } from './declaration-file.ts';

const text = `/** What the file is about. */
import type { Runtime } from '@naru/runtime';
import * as errors from './errors.ts';
import { type Far as Near, Unused } from './far.ts';
export * from './star.ts';
export type { Hidden } from './hidden.ts';
/** A door. */
export declare class Door {
    #private;
    readonly near: Near;
    /** @internal */
    constructor(runtime: Runtime, other: (x: number) => void);
    open(): Handle;
}
declare const secret: unique symbol;
/** Opens a door. */
interface Handle {
    readonly [secret]: import("./lock.ts").Lock;
}
export declare const left: typeof errors;
export {};
`;

const here = ({ specifier, name }: Origin): Origin => ({ specifier: specifier.replace('.ts', '.js'), name });

test('keeps a name and what it refers to, with the comments; nothing else is imported', () => {
  const file = new DeclarationFile(text);
  expect(file.keep('Door')).toEqual([
    { specifier: './far.ts', name: 'Far', isTypeOnly: true },
    { specifier: './lock.ts', name: 'Lock' },
  ]);
  expect(file.write(here)).toBe(`import type { Far as Near } from './far.js';
/** A door. */
export declare class Door {
    #private;
    readonly near: Near;
    protected constructor();
    open(): Handle;
}
declare const secret: unique symbol;
/** Opens a door. */
interface Handle {
    readonly [secret]: import('./lock.js').Lock;
}
`);
});

test('a module that is needed as a whole keeps its re-exports; a class exported as a type stays a type', () => {
  const file = new DeclarationFile(text);
  file.isWhole = true;
  expect([file.exportedNames, file.stars, [...file.reexports]]).toEqual([
    ['Door', 'left'],
    ['./star.ts'],
    [['Hidden', { specifier: './hidden.ts', name: 'Hidden', isTypeOnly: true }]],
  ]);
  expect(file.keep('left')).toEqual([{ specifier: './errors.ts', name: '*' }]);
  expect(file.write(here)).toBe(`import type * as errors from './errors.js';
export type { Hidden } from './hidden.js';
export * from './star.js';
export declare const left: typeof errors;
`);
});

test('an unknown kind of declaration is an error, not left out', () => {
  expect(() => new DeclarationFile('export default class {}\n')).toThrow('unknown kind of declaration');
});

test('the type of an internal property is not part of the declarations', () => {
  const file = new DeclarationFile(`import type { Hinge } from './hinge.ts';
export declare class Gate {
    /** @internal */
    readonly hinge: Hinge;
}
`);
  expect(file.keep('Gate')).toEqual([]);
  expect(file.write(here)).toContain('readonly hinge: any;');
});
