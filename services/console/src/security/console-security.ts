import type { Credentials, Operation, ResourceType, SessionState } from '../api-types.ts';

/** An authenticated user at the address of the browser. */
export interface Visitor {
  readonly principal: string;
  readonly host: string;
}

/** The result of a successful authentication. It contains no credentials. */
export interface Identity {
  readonly principal: string;
  /** The remaining lifetime of a token. */
  readonly validMs: number | undefined;
  /** False once the user has been deleted or the password has been replaced. */
  isCurrent(): boolean;
}

export interface ClientCredentials {
  readonly mechanism: 'plain';
  readonly username: string;
  readonly password: string;
}

/** The authentication, ACLs and audit log of the broker. The name of a resource is omitted for the cluster. */
export interface ConsoleSecurity {
  readonly methods: SessionState['methods'];
  readonly sessionTimeoutMs: number;
  /** Returns the identity, or the reason for the rejection, which only the audit log may show. */
  authenticate(credentials: Credentials): Promise<Identity | string>;
  /** Whether an `Authorization` header contains the token of the node, and the settings admit that token. */
  isNodeToken(authorization: string): boolean;
  allows(visitor: Visitor, operation: Operation, type: ResourceType, name?: string): boolean;
  allowsAny(visitor: Visitor, operation: Operation, type: ResourceType): boolean;
  /** Audits and describes a missing permission. Returns undefined if the visitor has it. */
  denial(visitor: Visitor, operation: Operation, type: ResourceType, name?: string): string | undefined;
  /** The credentials with which all brokers treat a client of the console as the visitor. */
  credentialsFor(visitor: Visitor): ClientCredentials;
  readonly audit: {
    refused(host: string, reason: string): void;
    read(visitor: Visitor, action: string): void;
    changed(visitor: Visitor, action: string, details: Readonly<Record<string, unknown>>): void;
  };
}
