import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { page, query } from "../router.ts";
import { looksSecret } from "../text/secrets.ts";

interface SecretOptions {
  /** The key, or whatever else names the value. */
  readonly name: string;
  /** The texts that the children show. */
  readonly texts: readonly (string | null | undefined)[];
  /** It is within a link to the key's page, which the keyboard follows instead: controls must not be nested. */
  readonly isInLink?: boolean;
  readonly children: ComponentChildren;
}

/** Hides a value that looks like a secret until it is clicked, as screens are shared. A key's own page shows it. */
export function Secret({ name, texts, isInLink = false, children }: SecretOptions): JSX.Element {
  // A click reveals only what it was meant for: rows are reused for other keys, and values change.
  const identity = JSON.stringify([name, texts]);
  const [revealed, setRevealed] = useState("");
  const isOwnPage = page.value === "key" && query.value.get("name") === name;
  if (
    isOwnPage ||
    revealed === identity ||
    !texts.some((text) => typeof text === "string" && text !== "" && looksSecret(name, text))
  )
    return <>{children}</>;
  const reveal = (event: Event): void => {
    event.preventDefault();
    event.stopPropagation();
    setRevealed(identity);
  };
  return isInLink ? (
    <span class="text-button secret" onClick={reveal}>
      Show secret
    </span>
  ) : (
    <button type="button" class="text-button secret" onClick={reveal}>
      Show secret
    </button>
  );
}
