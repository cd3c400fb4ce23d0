export { diskContract } from './disk-contract.ts';
export { connectionContract, networkContract } from './network-contract.ts';
export { objectStoreContract } from './object-store-contract.ts';
export { storeContract } from './store-contract.ts';
export { timersContract } from './timers-contract.ts';
export { workersContract } from './workers-contract.ts';
export type { MakeWorld, TestIdentity, World } from './world.ts';
