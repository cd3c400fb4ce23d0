import type { Deserializer, Serializer } from '@naru/client';

/** A serde typed by the values that it deserializes. Some serdes, such as `serdes.long()`, also accept other types. */
export type SerdeOf<T> = Deserializer<T> & Serializer<never>;
