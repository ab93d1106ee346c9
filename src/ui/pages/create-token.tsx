import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { createToken, previewRules, writePolicy } from "../api/acl.ts";
import { Command } from "../components/copy.tsx";
import { to } from "../router.ts";
import { useLive } from "../state/live.ts";
import { useDebounced } from "../state/debounce.ts";
import { errorMessage } from "../api/request.ts";
import { plural } from "../text/numbers.tsx";

const VERBS = [
  { label: "read", kv: ["read", "list"], service: ["read"] },
  { label: "read and write", kv: ["read", "list", "write"], service: ["read", "register"] },
  {
    label: "read, write and delete",
    kv: ["read", "list", "write", "delete"],
    service: ["read", "register", "deregister"],
  },
] as const;
const TIMES = [
  ["12h", "12 hours"],
  ["720h", "30 days"],
  ["8760h", "a year"],
  ["", "ever"],
] as const;

interface Made {
  readonly secret: string;
  readonly address: string;
}

/** What the token may do with names that begin alike. */
interface Part {
  /** The place of its verb in the list above. */
  readonly verb: number;
  readonly what: "kv" | "service";
  readonly below: string;
}
const FIRST: Part = { verb: 1, what: "kv", below: "" };

function ruleOf({ verb, what, below }: Part): object {
  return { resource: what, prefix: below, capabilities: VERBS[verb]?.[what] ?? [] };
}

interface Sentence {
  readonly who: string;
  readonly parts: readonly Part[];
  readonly ttl: string;
}

async function makeToken({ who, parts, ttl }: Sentence): Promise<Made> {
  const mark = crypto.getRandomValues(new Uint32Array(1))[0]?.toString(36) ?? "";
  const name = `${who.replaceAll(/[^\w.-]+/g, "-")}-${mark}`;
  await writePolicy({ name, description: `For ${who}`, rules: parts.map(ruleOf) });
  const secret = await createToken({ description: who, policies: [name], ttl });
  const { what, below } = parts[0] ?? FIRST;
  const path = what === "kv" ? to("kv", { prefix: below }) : to("services", { q: below });
  return { secret, address: `${location.origin}${path}` };
}

/** A token by example: one sentence makes it and its policy, and what the sentence means now stands below. */
export function CreateToken({ reload }: { readonly reload: () => void }): JSX.Element {
  const [who, setWho] = useState("");
  const [parts, setParts] = useState<readonly Part[]>([FIRST]);
  const [ttl, setTtl] = useState("720h");
  const [made, setMade] = useState<Made | undefined>(undefined);
  const [error, setError] = useState("");
  const make = async (event: Event): Promise<void> => {
    event.preventDefault();
    setError("");
    try {
      setMade(await makeToken({ who, parts, ttl }));
      reload();
    } catch (cause) {
      setError(errorMessage(cause));
    }
  };
  if (made !== undefined) return <MadeToken who={who} made={made} onClose={() => setMade(undefined)} />;
  return (
    <form onSubmit={(event) => void make(event)}>
      {parts.map((part, place) => (
        <div class="inline-form token-rule" key={place}>
          {place === 0 ? (
            <>
              <label for="let-who">Let</label>
              <input
                id="let-who"
                required
                placeholder="build"
                value={who}
                onInput={(event) => setWho(event.currentTarget.value)}
              />
            </>
          ) : (
            <span>and</span>
          )}
          <PartFields part={part} id={`let-below-${place}`} onChange={(next) => setParts(parts.with(place, next))} />
          {place === 0 ? (
            <>
              <span>for</span>
              <Choice label="for" value={ttl} options={TIMES} onChange={setTtl} />
            </>
          ) : (
            <button type="button" class="text-button" onClick={() => setParts(parts.toSpliced(place, 1))}>
              Leave this out
            </button>
          )}
        </div>
      ))}
      <Meaning parts={parts} />
      <div class="bar">
        <button class="primary">Let it</button>
        <button type="button" class="text-button" onClick={() => setParts([...parts, { ...FIRST, verb: 0 }])}>
          And something else, too
        </button>
      </div>
      {error !== "" && (
        <p class="red" role="alert">
          {error}.
        </p>
      )}
    </form>
  );
}

interface PartFieldsOptions {
  readonly part: Part;
  readonly id: string;
  readonly onChange: (part: Part) => void;
}

function PartFields({ part, id, onChange }: PartFieldsOptions): JSX.Element {
  return (
    <>
      <Choice
        label="do"
        value={String(part.verb)}
        options={VERBS.map(({ label }, place) => [String(place), label])}
        onChange={(value) => onChange({ ...part, verb: Number(value) })}
      />
      <Choice
        label="with"
        value={part.what}
        options={[
          ["kv", "keys"],
          ["service", "services"],
        ]}
        onChange={(value) => onChange({ ...part, what: value === "kv" ? "kv" : "service" })}
      />
      <label for={id}>below</label>
      <input
        id={id}
        class="code"
        placeholder={part.what === "kv" ? "config/web/" : "web"}
        spellcheck={false}
        autocomplete="off"
        value={part.below}
        onInput={(event) => onChange({ ...part, below: event.currentTarget.value })}
      />
    </>
  );
}

/** What the sentence opens now, and what stays closed. */
function Meaning({ parts }: { readonly parts: readonly Part[] }): JSX.Element | null {
  const searchText = useDebounced(JSON.stringify(parts.map(ruleOf)));
  const { data } = useLive({
    name: `preview ${searchText}`,
    kind: "kv",
    load: async (left) => previewRules(searchText, left),
  });
  const verb = parts.length === 1 ? VERBS[parts[0]?.verb ?? 0]?.label : "read";
  if (data === undefined) return null;
  const { keys, services } = data;
  const shown = keys.folders.reduce((sum, folder) => sum + folder.keys, 0);
  return (
    <div class="token-preview" role="status">
      <div>
        <h3>It may {verb}</h3>
        <ul>
          {keys.folders.map((folder) => (
            <li key={folder.prefix}>
              <span class="code">{folder.prefix}</span>
              <span>{plural(folder.keys, "key")}</span>
            </li>
          ))}
          {shown < keys.open && <li>{plural(keys.open - shown, "more key")}</li>}
          {services.open > 0 && <li>{plural(services.open, "service")}</li>}
          {keys.open + services.open === 0 && <li>nothing that is there yet</li>}
        </ul>
      </div>
      <div>
        <h3>It may not</h3>
        <ul>
          <li>
            <span>see other keys</span>
            <span>{plural(keys.total - keys.open, "key")}</span>
          </li>
          <li>
            <span>see other services</span>
            <span>{plural(services.total - services.open, "service")}</span>
          </li>
          <li>see machines, servers and tokens</li>
        </ul>
      </div>
    </div>
  );
}

interface ChoiceOptions {
  readonly label: string;
  readonly value: string;
  readonly options: readonly (readonly [value: string, label: string])[];
  readonly onChange: (value: string) => void;
}

function Choice({ label, value, options, onChange }: ChoiceOptions): JSX.Element {
  return (
    <select aria-label={label} value={value} onChange={(event) => onChange(event.currentTarget.value)}>
      {options.map(([one, text]) => (
        <option key={one} value={one}>
          {text}
        </option>
      ))}
    </select>
  );
}

interface MadeTokenOptions {
  readonly who: string;
  readonly made: Made;
  readonly onClose: () => void;
}

function MadeToken({ who, made, onClose }: MadeTokenOptions): JSX.Element {
  return (
    <div class="note" role="status">
      <h2>The token of {who}. It is shown only now.</h2>
      <Command text={made.secret} />
      <p>Send this address with it. It opens at the right place and asks for the token.</p>
      <Command text={made.address} />
      <div class="actions">
        <button type="button" onClick={onClose}>
          Done
        </button>
      </div>
    </div>
  );
}
