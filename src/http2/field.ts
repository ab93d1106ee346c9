/** A header field. HPACK's tables keep it, so a field that requests repeat is validated once. */
export interface Field {
  readonly name: string;
  /** One character for each byte. */
  readonly value: string;
  /** Whether a request may contain it (RFC 9113, 8.2). */
  readonly isValid: boolean;
}

const NAME = /^(?:[-!#$%&'*+.^_`|~0-9a-z]+|:(?:method|scheme|authority|path))$/;
// oxlint-disable-next-line no-control-regex -- these are the forbidden characters
const FORBIDDEN_IN_VALUE = /[\0\r\n]/;
const CONNECTION_SPECIFIC = new Set(["connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade"]);

/** The syntax of `:authority` is not checked: etcd's Go client 3.5.0, for one, sends an invalid one. */
export function fieldOf(name: string, value: string): Field {
  const isValid =
    NAME.test(name) &&
    !FORBIDDEN_IN_VALUE.test(value) &&
    !CONNECTION_SPECIFIC.has(name) &&
    (name !== "te" || value === "trailers");
  return { name, value, isValid };
}

/** As HPACK's table and the limit on header lists count it. */
export function sizeOf({ name, value }: Field): number {
  return name.length + value.length + 32;
}
