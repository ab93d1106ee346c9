/** An event that may be emitted before its listener is added. The listener still receives it. */
export class StickyEvent<Value> {
  #listener: ((value: Value) => void) | undefined;
  #emitted: { readonly value: Value } | undefined;

  readonly emit = (value: Value): void => {
    this.#emitted = { value };
    this.#listener?.(value);
  };

  readonly listen = (listener: (value: Value) => void): void => {
    this.#listener = listener;
    if (this.#emitted !== undefined) listener(this.#emitted.value);
  };
}
