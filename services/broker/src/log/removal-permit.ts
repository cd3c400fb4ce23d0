declare const issued: unique symbol;

/**
 * Every method that destroys records takes a permit. No expression has this type without a cast, and only the removal
 * gate may make that cast, so a removal outside the gate does not compile.
 */
export interface RemovalPermit {
  readonly [issued]: true;
}
