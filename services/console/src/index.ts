export * from './broker-view.ts';
export { Console } from './console.ts';
export * from './security/console-security.ts';
