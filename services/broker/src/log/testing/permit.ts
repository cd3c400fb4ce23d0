import type { RemovalPermit } from '../removal-permit.ts';

/** Lets a test remove records without the evidence that the gate requires. */
export const permit = {} as RemovalPermit;
