// The values of the topic `orders`. With a schema library such as Zod, the serde is `serdes.json(schema)`.
import type { Serde } from '@naru/streams';

export interface Order {
  readonly customer: string;
  readonly total: number;
}

export const orders: Serde<Order> = {
  serialize: (order) => Buffer.from(JSON.stringify(order)),
  deserialize: (bytes) => {
    const { customer, total } = JSON.parse(bytes.toString());
    if (typeof customer === 'string' && Number.isFinite(total)) return { customer, total };
    throw new TypeError('an order looks like {"customer":"ada","total":30}');
  },
};
