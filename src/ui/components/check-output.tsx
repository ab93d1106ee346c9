import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Check } from "../api/services.ts";

const LINES_SHOWN = 7;

export function Output({ check: { name, output } }: { readonly check: Pick<Check, "name" | "output"> }): JSX.Element {
  const [isExpanded, setExpanded] = useState(false);
  const lines = output.split("\n");
  const isLong = lines.length > LINES_SHOWN + 2;
  return (
    <>
      <pre class="output" aria-label={`Output of the check ${name}`}>
        {isLong && !isExpanded ? lines.slice(0, LINES_SHOWN).join("\n") : output}
      </pre>
      {isLong && (
        <button type="button" class="text-button" onClick={() => setExpanded(!isExpanded)}>
          {isExpanded ? "Show less" : `Show all ${lines.length} lines`}
        </button>
      )}
    </>
  );
}
