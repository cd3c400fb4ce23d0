export { Connectors } from './connectors.tsx';
export { Flow } from './flow.tsx';
export { Messages } from './messages.tsx';
export { Schemas } from './schemas.tsx';
export { Streams } from './streams.tsx';
