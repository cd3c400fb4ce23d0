// The kinds of stores that processors can use.
export { keyValue } from './key-value-store.ts';
export { session } from './session-store.ts';
export { versioned } from './versioned-store.ts';
export { window } from './window-store.ts';
