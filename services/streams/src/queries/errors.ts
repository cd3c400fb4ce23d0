import { identifyErrors } from '@naru/runtime';
import type { StoreLocation } from './options.ts';

/** A query has failed. */
export class QueryError extends Error {
  override readonly name: string = 'QueryError';
}

/** The topology has no queryable store with this name. */
export class UnknownStoreError extends QueryError {
  override readonly name = 'UnknownStoreError';

  constructor(store: string, known: readonly string[]) {
    super(
      `there is no store ${store} to query. ${known.length === 0 ? "Name one with the option 'store'" : `Available stores: ${known.join(', ')}`}`,
    );
  }
}

/** The store does not support the query, or an argument is invalid. */
export class InvalidQueryError extends QueryError {
  override readonly name = 'InvalidQueryError';
}

/** The application is not running, or the store is migrating or being restored. Retry the query. */
export class StoreNotReadyError extends QueryError {
  override readonly name = 'StoreNotReadyError';

  constructor(store: string) {
    super(`the store ${store} is not ready: the application is rebalancing, restoring or not running. Try again`);
  }
}

/** Another instance hosts the key or partition. */
export class StoreElsewhereError extends QueryError {
  override readonly name = 'StoreElsewhereError';
  /** The instances that host the partition. */
  readonly location: StoreLocation;

  constructor(store: string, location: StoreLocation) {
    const fix =
      location.active === undefined
        ? 'Try again, and check that every instance has an applicationServer'
        : `Ask ${location.active}`;
    super(`partition ${location.partition} of the store ${store} is not active on this instance. ${fix}`);
    this.location = location;
  }
}

identifyErrors('streams', {
  QueryError,
  UnknownStoreError,
  InvalidQueryError,
  StoreNotReadyError,
  StoreElsewhereError,
});
