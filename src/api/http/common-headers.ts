/**
 * The headers that all responses of one kind have. Each response copies them, which costs a fraction of setting them
 * one by one. Only the values that have changed since the last response are set again.
 */
export class CommonHeaders {
  /** To be copied before the next response is made. */
  readonly headers: Headers;
  readonly #written = new Map<string, string | number | boolean>();

  constructor(own: Readonly<Record<string, string>>) {
    this.headers = new Headers({ "Cache-Control": "no-store", "X-Content-Type-Options": "nosniff", ...own });
  }

  write(name: string, value: string | number | boolean): void {
    if (this.#written.get(name) === value) return;
    this.#written.set(name, value);
    this.headers.set(name, String(value));
  }
}
