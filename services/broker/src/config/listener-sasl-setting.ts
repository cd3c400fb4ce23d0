/** A setting of one listener or of one of its mechanisms, such as `listener.name.clients.plain.sasl.jaas.config`. */
export interface ListenerSaslSetting {
  readonly key: string;
  readonly listener: string;
  readonly mechanism: string | undefined;
  readonly name: string;
  readonly value: string;
}
