/** Rejects a request with the given status. The message becomes the response body. */
export class HttpError extends Error {
  override readonly name: string = 'HttpError';
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;

  constructor(status: number, message: string, headers: Readonly<Record<string, string>> = {}) {
    super(message);
    this.status = status;
    this.headers = headers;
  }
}

/** An error of a REST API whose `error_code` may be more specific than its status. */
export class RestError extends HttpError {
  override readonly name = 'RestError';
  readonly errorCode: number;

  constructor(status: number, message: string, errorCode = status) {
    super(status, message);
    this.errorCode = errorCode;
  }
}
